import { describe, expect, it } from 'vitest';
import { HANDOFF_ANNOTATION, handoffToken } from '../../api/v1alpha1/index.ts';
import { ago, anObservation, NOW, type ObservationOptions, wasTold } from '../../test/builders/rotation.ts';
import { awaitedAfter } from '../rotation/awaited.ts';
import { DEFAULT_SETTINGS } from '../rotation/context.ts';
import { decide } from '../rotation/decide.ts';
import type { Effect } from '../rotation/decision.ts';
import type { Observation } from '../rotation/observation.ts';
import { pacedRecheck, rehearsalRecheck, stillWaiting } from './waiting.ts';

const watchedFor = (decision) => awaitedAfter(decision, anObservation())?.machines;

const applied = [wasTold('cp2', 'Accepting', { bootID: 'boot-1', apiServerInstance: 'old', appliedAt: ago(5) })];

/** Builds an observation in which cp2 got its config five seconds ago and still runs the previous kube-apiserver. */
function restarting(options: ObservationOptions = {}): Observation {
  return anObservation({ except: { cp2: { instance: 'old' } }, status: { applied }, ...options });
}

interface Again {
  /** The last full observation, which determined the nodes to wait for. */
  readonly before?: Observation;
  readonly machines?: readonly string[];
  readonly kubernetes?: boolean;
  readonly isChanged?: boolean;
  /**
   * Milliseconds since that observation began, on the monotonic clock and on the wall clock, and how long the responses
   * take.
   */
  readonly passed?: number;
  readonly wall?: number;
  readonly answersAfter?: number;
}

/** Observes the awaited nodes again, with their state taken from `now`. `asked` lists what was read. */
async function lookAgain(
  now: Observation,
  { before = restarting(), machines = ['cp2'], passed = 4_999, wall = passed, answersAfter = 0, ...rest }: Again = {},
) {
  const asked: string[] = [];
  let took = 0;
  const read = async (name: string, what: string) => {
    asked.push(what);
    took = answersAfter;
    return now.machines.find((each) => each.name === name);
  };
  const observed = {
    observation: before,
    startedAt: NOW,
    // The wall clock of this host is an hour ahead.
    aheadMs: 3_600_000,
    lookAgain: (name) => read(name, name),
    lookAtProcesses: ({ name }) => read(name, `processes of ${name}`),
  };
  const still = await stillWaiting(
    { observed, fullReading: observed, machines, ...rest },
    {
      ports: { clock: { now: () => NOW + 3_600_000 + wall + took } },
      memory: { time: { now: () => NOW + passed + took, since: () => 0 } },
      settings: DEFAULT_SETTINGS,
      clients: { observe: (_, seen) => seen },
      operation: now.operation,
      async observe({ earlier }) {
        asked.push('Kubernetes');
        return { ...observed, observation: { ...earlier, kubernetes: now.kubernetes } };
      },
    },
  );
  return { still, message: still?.decision.message, asked };
}

describe('an operation that is waiting for one node', () => {
  it('polls only the processes of that node while they restart, and reuses the last readings of the remaining nodes', async () => {
    const now = restarting({ except: { cp2: { instance: undefined }, cp1: { unknown: 'unreachable' } } });
    const { still, message, asked } = await lookAgain(now);
    const before = restarting();
    const machines = before.machines.map((old) => (old.name === 'cp2' ? now.machines[1] : old));

    expect(message).toBe('cp2: its kube-apiserver is not running');
    expect(asked).toEqual(['processes of cp2']);
    expect(still?.observation).toEqual({ ...before, now: NOW + 4_999, operation: now.operation, machines });
  });

  it('rereads every node once the awaited node is ready, before taking the next action', async () => {
    expect((await lookAgain(restarting({ except: {} }))).still).toBeUndefined();
  });

  it('rereads every node before it starts to wait for a different node', async () => {
    const before = restarting({ except: { cp2: { instance: 'old' }, cp3: { apiServer: 'failing: etcd' } } });

    expect((await lookAgain(restarting({ except: {} }), { before })).still).toBeUndefined();
  });

  it('reads the whole node after a change, and until Talos has rendered its config', async () => {
    const before = restarting({ except: { cp2: { instance: 'old', runs: 'Before' } } });

    expect((await lookAgain(restarting(), { isChanged: true })).asked).toEqual(['cp2']);
    expect((await lookAgain(restarting(), { before })).asked).toEqual(['cp2']);
    expect(await lookAgain(before, { before, passed: 5_000 })).toMatchObject({ still: undefined, asked: [] });
  });

  it('also reads Kubernetes every five seconds', async () => {
    const { message, asked } = await lookAgain(restarting(), { passed: 5_000 });

    expect(message).toBeDefined();
    expect(asked).toEqual(['processes of cp2', 'Kubernetes']);
  });

  it.each([
    ['30 seconds', { passed: 30_000 }],
    ['30 seconds of wall clock time, as when the host slept', { passed: 1_000, wall: 30_000 }],
    ['30 seconds of monotonic time, if the wall clock was set back', { passed: 30_000, wall: -60_000 }],
  ])('goes straight to rereading every node once its readings have aged by %s', async (_what, again) => {
    expect(await lookAgain(restarting(), again)).toMatchObject({ still: undefined, asked: [] });
  });

  it('rereads every node if the last reading of the whole cluster turns 30 seconds old during a poll of the awaited node', async () => {
    expect((await lookAgain(restarting(), { passed: 1_000, answersAfter: 28_999 })).message).toBeDefined();
    expect(await lookAgain(restarting(), { passed: 1_000, answersAfter: 29_000 })).toMatchObject({
      still: undefined,
      asked: ['processes of cp2'],
    });
  });

  it('does not share its cached node readings with a different operation', async () => {
    const now = restarting();
    const { operation } = now;
    const other = { ...operation, metadata: { ...operation.metadata, uid: 'another' } };

    expect(await lookAgain({ ...now, operation: other })).toMatchObject({ still: undefined, asked: [] });
  });

  it('rereads every node if the awaited node disappears from the node list', async () => {
    const machines = restarting().machines.filter(({ name }) => name !== 'cp2');

    expect(await lookAgain({ ...restarting(), machines })).toMatchObject({
      still: undefined,
      asked: ['processes of cp2', 'cp2'],
    });
  });

  it('stops polling only that node when the user pauses the operation', async () => {
    expect((await lookAgain(restarting({ paused: true }))).still).toBeUndefined();
  });

  it('rereads every node when the wait times out, before it reports being blocked', async () => {
    const toldBefore = (seconds: number) => {
      const status = { applied: applied.map((each) => ({ ...each, appliedAt: ago(seconds) })) };
      return lookAgain(restarting({ status }), { before: restarting({ status }), passed: 4_000 });
    };

    expect((await toldBefore(175)).message).toBe('cp2: its kube-apiserver is still container old; expected a new one');
    expect((await toldBefore(176)).still).toBeUndefined();
  });
});

describe('an operation that is waiting for a batch of updated workers', () => {
  it('polls every worker of the batch, and keeps waiting while any of them is not ready', async () => {
    const workers = ['w2', 'w3'];
    const told = [wasTold('cp1', 'Accepting'), wasTold('w1', 'Accepting')];
    const at = (state: object, names: string[]) =>
      anObservation({
        ...{ controlPlanes: 1, workers: 3, except: Object.fromEntries(names.map((name) => [name, state])) },
        status: { applied: [...told, ...workers.map((name) => wasTold(name, 'Accepting', { appliedAt: ago(1) }))] },
      });
    const before = {
      ...at({ stands: 'Before' }, workers),
      operation: anObservation({ status: { applied: told } }).operation,
    };
    const machines = watchedFor(decide(before));
    const { still, asked } = await lookAgain(at({ runs: 'Before' }, ['w3']), { before, machines: machines ?? [] });

    expect(machines).toEqual(workers);
    expect(asked).toEqual(workers);
    expect(still?.decision).toMatchObject({ kind: 'wait', watch: ['w3'] });
    expect(still?.observation.machines).toEqual(at({ runs: 'Before' }, ['w3']).machines);
  });
});

describe('an operation that is waiting for Kubernetes', () => {
  const withUnready = (value: string[]) => {
    const seen = anObservation({ targets: ['talos'], status: { waits: [] } });
    return { ...seen, kubernetes: { ...seen.kubernetes, unreadyControlPlanePods: { known: true, value } } };
  };
  const before = withUnready(['kube-scheduler-cp1']);
  const again = { before, passed: 1_500, ...awaitedAfter(decide(before), before) };

  it('reads no node', async () => {
    const { still, asked } = await lookAgain(before, again);

    expect([still?.decision.reason, asked]).toEqual(['ControlPlanePodNotReady', ['Kubernetes']]);
  });

  it('rereads every node once the wait is over', async () => {
    expect((await lookAgain(withUnready([]), again)).still).toBeUndefined();
  });
});

describe('an operation that is waiting for the user', () => {
  it('keeps waiting at the hand-off without polling any node', async () => {
    const now = waitingFor('AwaitingCredentials');

    expect(await lookAgain(now, { machines: [], before: now })).toMatchObject({
      message: 'the new talosconfig and kubeconfig are ready; waiting for you to complete the hand-off',
      asked: [],
    });
  });

  it('reads every node before it first asks the user', async () => {
    const now = waitingFor('SettlingAggregator');

    expect((await lookAgain(now, { machines: [], before: now })).still).toBeUndefined();
  });

  function waitingFor(reason: string, options: ObservationOptions = {}): Observation {
    const seen = anObservation({ stage: 'AwaitingCredentials', annotations: { [HANDOFF_ANNOTATION]: '' }, ...options });
    return { ...seen, operation: { ...seen.operation, status: { ...seen.operation.status, reason } } };
  }

  it.each([
    [30_000, 'AwaitingCredentials', {}],
    [90_000, 'PausedByUser', { paused: true }],
  ])('reuses its node readings for %i ms (status reason %s)', async (ms, reason, options) => {
    const now = waitingFor(reason, options);
    const machines = watchedFor(decide(now));

    expect((await lookAgain(now, { machines, before: now, passed: ms - 1 })).still?.decision.reason).toBe(reason);
    expect((await lookAgain(now, { machines, before: now, passed: ms })).still).toBeUndefined();
  });

  it('rereads every node as soon as the user acknowledges the hand-off or resumes the operation', async () => {
    const before = waitingFor('AwaitingCredentials');
    const annotations = { [HANDOFF_ANNOTATION]: handoffToken(before.operation.status.caRotation) };
    const acknowledged = waitingFor('AwaitingCredentials', { annotations });
    const resumed = waitingFor('PausedByUser');

    for (const now of [acknowledged, resumed])
      expect((await lookAgain(now, { machines: [], before, passed: 10_000 })).still).toBeUndefined();
  });
});

describe('the next reconcile of an operation', () => {
  const about = (effect: Effect) => watchedFor({ kind: 'act', effect, reason: 'ApplyingConfiguration', message: '' });
  const wait = { kind: 'wait', reason: 'ProvingMachine', message: '', recheckAfterMs: 500 } as const;

  it('reads only the awaited nodes during a wait, or every node if the wait is not for specific nodes', () => {
    expect(watchedFor({ ...wait, watch: ['w1'] })).toEqual(['w1']);
    expect(watchedFor(wait)).toBeUndefined();
  });

  it.each<Effect>([
    { kind: 'apply-config', machine: 'cp1', stage: 'Issuing' },
    { kind: 'revert-config', machine: 'cp1', to: 'Before' },
    { kind: 'apply-configs', machines: ['cp1'], stage: 'Issuing' },
    { kind: 'restart-kubelet', machine: 'cp1' },
    { kind: 'reboot', machine: 'cp1' },
  ])('reads only the changed node after a step that restarts its processes ($kind)', (effect) => {
    expect(about(effect)).toEqual(['cp1']);
  });

  it.each<Effect>([
    { kind: 'cordon', machine: 'cp1' },
    { kind: 'uncordon', machine: 'cp1' },
    { kind: 'update-status' },
    { kind: 'enter-stage', stage: 'Issuing' },
  ])('reads every node after any other step ($kind)', (effect) => {
    expect(about(effect)).toBeUndefined();
  });

  it('reads every node if the operation is blocked or done', () => {
    expect(watchedFor({ ...wait, kind: 'blocked' })).toBeUndefined();
    expect(watchedFor({ kind: 'done', reason: 'Completed', message: '' })).toBeUndefined();
  });
});

it.each([
  [50, {}, 1_500],
  [500, {}, 15_000],
  [500, { watch: ['w1'] }, 1_500],
])(
  'polls a large cluster less often, unless waiting for specific nodes (%i nodes, %j: %i ms)',
  (nodes, watch, expected) => {
    const wait = { kind: 'wait', reason: 'RestartingWorkloads', message: '', recheckAfterMs: 1_500, ...watch } as const;

    expect(pacedRecheck(wait, { machines: Array(nodes) })).toBe(expected);
  },
);

it.each([
  ['is quicker just after an action of a rehearsal', 2_000, 0, 1_500, 500],
  ['returns to the usual rate if the wait lasts', 2_000, 4_000, 1_500, 1_500],
  ['stays slow for a block', 2_000, 0, 30_000, 30_000],
  ['is unchanged with the default settings', DEFAULT_SETTINGS.aggregatorSettleMs, 0, 1_500, 1_500],
])('polling %s', (_, aggregatorSettleMs, sinceActionMs, delayMs, expected) => {
  expect(rehearsalRecheck(delayMs, { ...DEFAULT_SETTINGS, aggregatorSettleMs }, sinceActionMs)).toBe(expected);
});
