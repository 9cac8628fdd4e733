import { describe, expect, it } from 'vitest';
import { ago, anObservation, wasTold } from '../../../test/builders/rotation.ts';
import { decide } from '../decide.ts';
import { contextOf } from '../tracks.ts';
import { releaseBeforeExit } from './release.ts';

const OURS = { cordoned: true, cordonedByUs: true };
const nodes = anObservation({}).machines.map(({ name, address }) => ({ name, address }));
const LEAK = { rotation: { compromised: true, nodes } };
const OTHER_DOWN = { except: { cp3: { unknown: 'unreachable' } } };
const REBOOT = { etcdRebooting: 'cp1', etcdRebootBootID: 'boot-1', etcdRestartedAt: ago(400) };
const exit = (observation) => releaseBeforeExit(contextOf(observation));

/** cp1 is evacuated, cordoned and empty. */
function drained({ spec = {}, stored = {}, status = {}, except = {}, upgraders, ...options }) {
  const { operation, ...rest } = anObservation({
    ...{ stage: 'Accepting', targets: ['etcd'], leader: 'cp2', ...options },
    kubernetes: { draining: { known: true, value: [] } },
    except: { cp1: { node: OURS }, ...except },
    status: {
      applied: ['cp1', 'cp2', 'cp3'].map((name) =>
        wasTold(name, 'Accepting', { bootID: 'boot-1', appliedAt: ago(900) }),
      ),
      ...{ etcdDraining: 'cp1', drainStartedAt: ago(60), downForReboot: ['home/Deployment/dns'] },
      evacuation: { machine: 'cp1', call: 'evacuate', since: ago(90), answer: answer('Done') },
      ...status,
    },
  });
  const own = {
    spec: { ...operation.spec, evacuationHook: '/hook', ...spec },
    status: { ...operation.status, ...stored },
  };
  return { ...rest, upgraders, operation: { ...operation, ...own } };
}

function answer(outcome) {
  return { outcome, found: '', at: ago(0) };
}

/** The effects until the uncordon, or until there is none to take. */
function effectsOf({ by = decide, hook = 'Done', ...options }) {
  const status = { ...options.status };
  const effects = [];
  for (;;) {
    const { effect, mark, message } = by(drained({ ...options, status }));
    if (effect !== undefined && effect.kind !== 'update-status') effects.push(effect.kind);
    if (!['update-status', 'readmit'].includes(effect?.kind)) return { effects, message };
    Object.assign(status, mark, mark.evacuation && { evacuation: { ...mark.evacuation, answer: answer(hook) } });
  }
}

describe('a cordon', () => {
  it.each([
    ['a block', OTHER_DOWN],
    ['a pause', { paused: true }],
    ['a pause of a leak response', { paused: true, spec: LEAK }],
    ['an abort', { deleted: true }],
    ['an exit', { by: exit }],
    ['a block long after a lost reboot request', { ...OTHER_DOWN, status: { ...REBOOT, etcdRestartedAt: ago(1_201) } }],
    ['a call that keeps failing', { stored: { phase: 'Paused', reason: 'CallFailed' } }],
    ['a wait for an upgrade', { upgraders: [{ name: 'tuppr', active: ['a'], jobs: ['a'] }] }],
    [
      'a release that a kill cut short',
      { status: { drainStall: { machine: 'cp1', message: '', causes: [], generation: 1 } } },
    ],
  ])('ends, after the readmission, with %s', (_what, options) => {
    expect(effectsOf(options).effects).toEqual(['readmit', 'uncordon']);
  });

  it.each([{}, { paused: true }, { deleted: true }, { by: exit }])(
    'of a rebooted node ends although another is down: %o',
    (options) => {
      const except = { ...OTHER_DOWN.except, cp1: { boot: 'boot-2', node: { ...OURS, bootId: 'boot-2' } } };
      expect(effectsOf({ ...options, except, status: REBOOT }).effects).toEqual(['readmit', 'uncordon']);
    },
  );

  it.each([
    ['its reboot may still land', { paused: true, status: REBOOT }],
    [
      'its node is down',
      { paused: true, except: { cp1: { unknown: 'unreachable', node: { ...OURS, ready: false } } } },
    ],
    ['the readmission fails', { paused: true, hook: 'Refused' }],
    ['a leak response is blocked', { ...OTHER_DOWN, spec: LEAK }],
  ])('stays, and is reported, while %s', (_what, options) => {
    const { effects, message } = effectsOf(options);
    expect(effects).not.toContain('uncordon');
    expect(message).toMatch(/cp1 is cordoned, so these workloads stay down: home.*dns$/);
  });

  it('stays in a new boot while a proxy may still deliver the reboot', () => {
    const inFlight = [{ machine: 'cp1', call: 'reboot', bootID: 'boot-1', deadline: ago(30), via: 'cp2' }];
    const except = { cp1: { boot: 'boot-2', node: { ...OURS, bootId: 'boot-2' } } };
    for (const by of [decide, exit])
      expect(effectsOf({ by, except, status: { ...REBOOT, inFlight } }).effects).toEqual([]);
  });
});

it('a block before the cordon readmits nothing', () => {
  const options = { except: { ...OTHER_DOWN.except, cp1: {} }, status: { drainStartedAt: undefined } };
  expect(decide(drained(options))).toMatchObject({ kind: 'blocked', reason: 'MachineUnknown' });
});

it('an evacuation that an exit ends before the cordon counts as an attempt', () => {
  const status = { drainStartedAt: undefined, drainAttempts: [{ machine: 'cp1', count: 1, generation: 1 }] };
  expect(exit(drained({ except: { cp1: {} }, status })).mark.drainAttempts).toMatchObject([{ count: 2 }]);
});

it.each([
  [29, {}, []],
  [30, {}, ['readmit', 'uncordon']],
  [30, { downForReboot: undefined }, []],
])('a wait of %d s for another node ends a drain only if pods are down: %o', (seconds, status, effects) => {
  const waits = [{ cause: 'MachineUnknown cp3', until: ago(seconds - 180) }];
  expect(effectsOf({ ...OTHER_DOWN, status: { ...status, waits } }).effects).toEqual(effects);
});
