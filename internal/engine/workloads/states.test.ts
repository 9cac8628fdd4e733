import { describe, expect, it } from 'vitest';
import { aPod } from '../../../test/builders/kube-objects.ts';
import { ago, anOperation, NOW } from '../../../test/builders/rotation.ts';
import { outcomeOf } from '../../rotation/outcomes/outcome.ts';
import { readWorkloadStates } from './states.ts';

const owner = 'default/StatefulSet/queue';
const BINDING = {
  metadata: {},
  subjects: [{ kind: 'User', name: 'system:serviceaccount:default:default' }],
  roleRef: { kind: 'ClusterRole', name: 'view' },
};
const ROLE = { metadata: { name: 'view' }, rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }] };

/** Ages are in seconds. The operation began 7,200 s ago. */
function pod({ age = 10, unreadyFor = 0, restartCount = 0, state = { running: { startedAt: ago(age) } } } = {}) {
  const ready = { type: 'Ready', status: unreadyFor ? 'False' : 'True', lastTransitionTime: ago(unreadyFor) };
  return {
    owner: { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'queue' },
    metadata: { creationTimestamp: ago(age) },
    status: { conditions: [ready], containerStatuses: [{ name: 'main', restartCount, state }] },
  };
}

async function judge(record, pods, options = {}) {
  const { replicas = 2, endedAgo = 600, owners = [owner], bindings = [BINDING], age = 9_000 } = options;
  const metadata = { name: 'queue', creationTimestamp: ago(age) };
  const queue = { metadata, spec: { replicas, selector: {}, template: {} } };
  const resources = [{ name: 'queues', kind: 'Queue', namespaced: true }];
  const lists = {
    pods: pods.map((each, index) => aPod(`queue-${index}`, each)),
    clusterrolebindings: bindings,
    clusterroles: [ROLE],
  };
  const client = {
    request: async ({ path }) =>
      path.endsWith('/queue') ? queue : { resources, items: lists[path.split('/').at(-1)] ?? [] },
  };
  const workloadCheck = { judged: record.outcome && 'Logs' };
  const status = { workloadCheck, staleWorkloads: { total: owners.length, owners }, workloads: [{ owner, ...record }] };
  const operation = anOperation({ stage: 'Done', status, conditions: [] });
  operation.status.completedAt = ago(endedAgo);
  const states = await readWorkloadStates(client, {
    operation,
    now: NOW,
    unreadyNodes: [],
    readCallers: async () => undefined,
  });
  return states.map((each) => outcomeOf(each, { now: NOW, completedAt: NOW - endedAgo * 1_000 }));
}

const [LEFT, DRAINED] = [{ action: 'Left' }, { action: 'Drained', readyBefore: 2 }];
const CUT_OFF = { ...LEFT, outcome: 'CutOff', isFailing: true };
const [READY, STARTING, OLD] = [pod(), pod({ unreadyFor: 10 }), pod({ age: 9_000 })];
const UPDATED = { ...LEFT, outcome: 'Unknown', readyBefore: 1 };
const EXITING = { ...OLD, metadata: { ...OLD.metadata, deletionTimestamp: ago(-20) } };
const UNSTABLE = pod({ age: 9_000, restartCount: 900, state: { running: { startedAt: ago(3) } } });
const crashing = (unreadyFor, restartCount) =>
  pod({ age: 9_000, unreadyFor, restartCount, state: { waiting: { reason: 'CrashLoopBackOff' } } });

it.each([
  ['was drained, and is back', DRAINED, [READY, READY], 'Working'],
  ['was drained, and crashes since', DRAINED, [READY, crashing(900)], 'Down'],
  ['was drained, and has no pod', DRAINED, [], 'Down'],
  ['is starting as the rotation ends', DRAINED, [READY, STARTING], 'pending', { endedAgo: 5 }],
  ['has as many ready pods as before, and a standby', { ...DRAINED, readyBefore: 1 }, [READY, STARTING], 'Working'],
  [
    'was unknown, and loses a pod much later',
    { ...DRAINED, outcome: 'Unknown' },
    [OLD],
    'Unknown',
    { endedAgo: 7_000 },
  ],
  ['was left, and crashes since', LEFT, [crashing(900)], 'Down'],
  ['was left, and lost one of two pods', LEFT, [READY, crashing(900)], 'Unknown'],
  ['was left, and crashed before too', LEFT, [crashing(8_000)], 'Unknown'],
  ['was left, and has no role', LEFT, [OLD], undefined, { bindings: [] }],
  ['was cut off, and is between pods', CUT_OFF, [], 'Down'],
  ['was cut off, and has a new pod that is not ready', CUT_OFF, [STARTING], 'Down'],
  ['was cut off, and is only half back', { ...CUT_OFF, readyBefore: 2 }, [READY, STARTING], 'Down'],
  ['was cut off, and has a leader in mid-repair', { ...CUT_OFF, readyBefore: 1 }, [READY, STARTING], 'pending'],
  ['was cut off, and is back', { ...CUT_OFF, readyBefore: 2 }, [READY, READY], 'Working'],
  ['was cut off, and is scaled to zero', CUT_OFF, [], undefined, { replicas: 0 }],
  ['was unknown, and its new pod is starting', UPDATED, [STARTING], 'pending'],
  ['was unknown, and its old pod is exiting', UPDATED, [EXITING], 'pending'],
  ['was unknown, and its new pod never starts', UPDATED, [pod({ age: 130, unreadyFor: 130 })], 'Down'],
  ['was unknown, and is updated much later', UPDATED, [STARTING], 'Unknown', { endedAgo: 7_000 }],
  ['was restarted without a ready pod, and still crashes', { action: 'Restarted' }, [crashing(20, 3)], 'Unknown'],
  ['was left, and has crashed for days', LEFT, [crashing(20, 900)], 'Unknown'],
  ['was left, and is between two of its many crashes', LEFT, [UNSTABLE], 'Unknown'],
  ['was drained, and is between two crashes', DRAINED, [READY, UNSTABLE], 'Unknown'],
  ['is ready between two crashes', { ...LEFT, outcome: 'Down', isUnready: true }, [pod({ restartCount: 5 })], 'Down'],
])('a workload that %s', async (...[, record, pods, expected, options]) => {
  const [{ outcome, isPending, isFailing = false } = {}] = await judge(record, pods, options);

  expect([isPending ? 'pending' : outcome, isFailing]).toEqual([expected, expected === 'Down']);
});

it('counts the ready pods of a workload that it left, for the time after its repair', async () => {
  expect(await judge(LEFT, [OLD, OLD])).toMatchObject([{ outcome: 'Unknown', readyBefore: 2 }]);
});

it('blames a failed repair only if the workload has had a ready pod', async () => {
  const [broken] = await judge(LEFT, [crashing(8_000)]);
  const [recovered] = await judge(broken, [OLD]);
  const repair = async (record) => (await judge({ ...record, ...CUT_OFF }, [STARTING]))[0];

  expect(await repair(broken)).toMatchObject({ outcome: 'Unknown', isUnready: true });
  expect(await repair(broken)).not.toHaveProperty('isFailing');
  expect(await repair(recovered)).toMatchObject({ outcome: 'Down', isFailing: true });
});

it('forgets a finished Job and a deleted pod', async () => {
  const job = { owner: { apiVersion: 'batch/v1', kind: 'Job', name: 'report' }, status: { phase: 'Succeeded' } };

  expect(await judge(DRAINED, [job], { owners: ['default/Job/report', 'default/Pod/gone'] })).toMatchObject([
    { owner },
  ]);
});

describe('a workload that Ichor did not stop', () => {
  const OTHER = { owner: 'default/Other/Gateway/edge', action: 'Drained' };
  const unplaced = (age, reason = 'Unschedulable') => ({
    ...pod({ age }),
    status: { phase: 'Pending', conditions: [{ type: 'PodScheduled', status: 'False', reason }] },
  });
  const ownedBy = (apiVersion, kind) => ({ ...unplaced(900), owner: { apiVersion, kind, name: 'queue' } });
  const DOWN = [{ action: 'Left', outcome: 'Down', isFailing: true, reason: expect.stringContaining('scheduled') }];

  it.each([
    ['lost its place in the operation', [unplaced(900)], DOWN],
    ['lost it to a restart', [unplaced(900)], DOWN, { action: 'Restarted' }],
    ['lost it, and was listed as stale', [unplaced(900)], DOWN, { owners: [owner] }],
    ['lost it, and belongs to an operator', [ownedBy('example.com/v1', 'Queue')], DOWN],
    ['lost it, although no pod was stopped', [unplaced(900)], [], { action: 'Left' }],
    ['had no place before', [unplaced(8_000)], []],
    ['lost its place afterwards', [unplaced(10)], []],
    ['was created in the operation', [unplaced(900)], [], { age: 900 }],
    ['still has a ready pod', [READY, unplaced(900)], []],
    ['has a scheduling gate', [unplaced(900, 'SchedulingGated')], []],
    ['is meant to give way', [{ ...unplaced(900), spec: { ...unplaced(900).spec, priority: -10 } }], []],
    ['is a Job', [ownedBy('batch/v1', 'Job')], []],
  ])('and that %s', async (...[, pods, expected, { action = 'Drained', ...options } = {}]) => {
    expect(await judge({ ...OTHER, action }, pods, { owners: [], bindings: [], ...options })).toMatchObject(expected);
  });

  it('stays down until it has a ready pod again', async () => {
    const options = { owners: [], bindings: [] };
    const [record] = await judge(OTHER, [unplaced(900)], options);

    expect(await judge(record, [unplaced(10)], options)).toMatchObject(DOWN);
    expect(await judge(record, [READY], options)).toMatchObject([{ outcome: 'Working' }]);
  });
});
