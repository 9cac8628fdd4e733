import { expect, it } from 'vitest';
import { type OperationStatus, REASONS, type Reason } from '../../api/v1alpha1/index.ts';
import { ago, anObservation } from '../../test/builders/rotation.ts';
import { explain } from './ca/explain.ts';
import { decide } from './decide.ts';
import { blockedBy, countDown, waitFor } from './decision.ts';
import { passesByItself } from './hold.ts';
import type { Observation } from './observation.ts';
import { explainedText, needsAdvice, reportText } from './report-text.ts';
import { awaitedText } from './wait-wording.ts';

const ERROR = 'unreachable: Version on cp2: connection refused';
const BOOT = 'waiting for cp2 to boot';

type Entry = readonly [secondsAgo: number, message: string, error?: string];

/** cp2 does not answer, ten minutes after Ichor requested its reboot. */
function rebooting(...entries: Entry[]): Observation {
  const status = { etcdRebooting: 'cp2', etcdRebootBootID: 'old', etcdRestartedAt: ago(600), applied: [] };
  const { machines, operation, ...rest } = anObservation({ stage: 'Accepting', targets: ['etcd'], status });
  const talos = { known: false, why: 'unreachable', message: ERROR } as const;
  const history: OperationStatus['history'] = entries.map(([seconds, message, error]) => ({
    time: ago(seconds),
    stage: 'Accepting',
    reason: 'RebootingEtcd',
    message,
    subject: { error },
  }));
  return {
    ...rest,
    machines: machines.map((each) => (each.name === 'cp2' ? { ...each, talos } : each)),
    operation: { ...operation, status: { ...operation.status, history } },
  };
}

const textOf = (observation: Observation) => reportText(decide(observation), observation);

it.each<[string, Entry[]]>([
  ['has just begun', []],
  ['has lasted 299 s', [[299, BOOT]]],
  ['follows a long wait for something else', [[300, 'waiting for cp2 to shut down']]],
  [
    'was slow before the last change to a node',
    [
      [900, BOOT],
      [840, `${BOOT}; last error: ${ERROR}`, ERROR],
      [600, 'cp2: rebooting'],
    ],
  ],
])('says only what it awaits if the wait %s', (_, entries) => {
  expect(textOf(rebooting(...entries))).toEqual({ message: BOOT, subject: { node: 'cp2' } });
});

it.each<[string, Entry[]]>([
  ['has lasted five minutes', [[300, BOOT]]],
  ['has shown another error, and its start has left the history', [[1, `${BOOT}; last error: timeout`, 'timeout']]],
  [
    'alternates with another',
    [
      [330, BOOT],
      [50, 'waiting for etcd on cp2'],
      [20, BOOT],
    ],
  ],
])('adds the last error if the wait %s', (_, entries) => {
  const { message, subject } = textOf(rebooting(...entries));

  expect(message).toMatch(new RegExp(`^${BOOT}; last error: .*${ERROR}$`));
  expect(subject).toEqual({ node: 'cp2', error: ERROR });
});

const ALL = Object.keys(REASONS) as Reason[];

it('keeps a connection error out of a new wait and in a block, whatever the reason', () => {
  const observation = rebooting();
  for (const reason of ALL) {
    const blocker = { reason, message: `cp2: ${ERROR}` };
    expect(reportText(waitFor(blocker), observation).message).toMatch(/^waiting for [^:]+$/);
    expect(reportText(blockedBy(blocker), observation).message).toBe(blocker.message);
  }
});

it('has words for every fault that Ichor waits out', () => {
  const faults = ALL.filter((reason) => passesByItself({ reason, message: '' }));

  expect(faults.filter((reason) => awaitedText({ reason }) === 'waiting for the cluster')).toEqual([]);
});

it('leaves a countdown as it is, however long it lasts', () => {
  const message = 'kubelets are updating ca.crt: 90 s left';
  const wait = countDown({ reason: 'ProjectingRootCABundle', message }, 90_000);

  expect(reportText(wait, rebooting([200, message])).message).toBe(message);
});

it('gives advice about trouble only once a wait is late', () => {
  const [early, late] = [rebooting([5, BOOT]), rebooting([305, BOOT])].map((each) => {
    const step = { ...decide(each), ...textOf(each) };
    return [needsAdvice(step), explain(each.operation, step).advice];
  });

  expect(early).toEqual([false, 'Nothing. This is a normal step.']);
  expect(late).toEqual([true, REASONS.RebootingEtcd]);
});

it('does not call a reply lost while another process may still be waiting for it', () => {
  const inFlight = [{ machine: 'cp2', call: 'apply' as const, bootID: 'boot-cp2', deadline: ago(-20), via: 'cp1' }];

  expect(textOf(anObservation({ status: { inFlight } })).message).toBe('waiting for the last request to cp2 to end');
});

it('does not repeat what it awaits if the message begins with that', () => {
  const awaits = 'waiting for the API servers to compact etcd';
  const wait = waitFor({ reason: 'CompactingEtcd', awaits, message: `${awaits} (port 2379 is closed)` });

  expect([5, 65].map((seconds) => reportText(wait, rebooting([seconds, awaits])).message)).toEqual([
    awaits,
    wait.message,
  ]);
});

it('gives a fault of another node only a minute, even during a reboot', () => {
  const awaits = 'waiting for etcd on cp3';
  const own = waitFor({ reason: 'RebootingEtcd', awaits, message: 'etcd on cp3 is not running' });
  const held = { ...own, limit: { cause: 'EtcdNotWhole cp3', until: ago(-120) } };

  expect([59, 60].map((seconds) => reportText(held, rebooting([seconds, awaits])).subject.error)).toEqual([
    undefined,
    own.message,
  ]);
});

it.each([
  ['that wait', BOOT, 5, false],
  ['that wait, which is late', BOOT, 305, true],
  ['something else', 'waiting for the hand-off', 5, true],
])('explains the cause of a wait if the stored status shows %s', (_, message, seconds, isTrouble) => {
  const seen = rebooting([seconds, message]);
  const operation = { ...seen.operation, status: { ...seen.operation.status, message } };

  const text = explainedText(decide(seen), { ...seen, operation });

  expect(text.message).toContain(ERROR);
  expect(needsAdvice({ reason: 'RebootingEtcd', ...text })).toBe(isTrouble);
});

it('explains a wait without an error as normal, whatever is stored', () => {
  const wait = countDown({ reason: 'SettlingAggregator', message: '90 s left' }, 90_000);

  expect(needsAdvice({ ...wait, ...explainedText(wait, rebooting()) })).toBe(false);
});

it.each([
  [1, [], 'waiting for kube-apiserver on cp1'],
  [3, [], 'waiting for the Kubernetes API'],
  [1, [{ name: 'w9', role: 'worker', stray: 'no-address' }] as const, 'waiting for a complete list of nodes'],
])('names what an incomplete list awaits (control planes: %i, stray Nodes: %j)', (controlPlanes, strayNodes, text) => {
  const seen = anObservation({ controlPlanes, status: { waits: [] } });

  expect(textOf({ ...seen, machinesIncomplete: 'why', strayNodes }).message).toBe(text);
});
