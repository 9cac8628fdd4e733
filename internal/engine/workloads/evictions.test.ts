import { describe, expect, it } from 'vitest';
import { aMeta, aPod, aWorkload } from '../../../test/builders/kube-objects.ts';
import { anObservation, NOW } from '../../../test/builders/rotation.ts';
import { forHeldWorkloads } from '../../rotation/remedies/workloads.ts';
import { readRollouts } from './rollouts.ts';

const time = (seconds) => new Date(NOW + seconds * 1_000).toISOString();
const unready = (at) => ({ type: 'Ready', status: 'False', lastTransitionTime: at });
const STATES = {
  ready: () => ({ conditions: [{ type: 'Ready', status: 'True' }] }),
  starting: (at) => ({ conditions: [unready(at)] }),
  idle: (at) => ({ conditions: [unready(at)], containerStatuses: [{ state: { running: { startedAt: at } } }] }),
  lapsed: (at) => ({
    conditions: [unready(time(-900))],
    containerStatuses: [{ state: { running: { startedAt: at } } }],
  }),
  readyAgain: () => ({
    ...STATES.ready(),
    containerStatuses: [{ restartCount: 30, state: { running: { startedAt: time(-5) } } }],
  }),
  pending: () => ({
    phase: 'Pending',
    conditions: [{ type: 'PodScheduled', status: 'False', message: '1 Insufficient cpu. preemption: not helpful' }],
  }),
  crashing: (at) => ({
    conditions: [unready(at)],
    containerStatuses: [{ state: { waiting: { reason: 'CrashLoopBackOff' } } }],
  }),
};

const PORT = { containers: [{ ports: [{ hostPort: 80 }] }] };
const claim = (claimName) => ({ volumes: [{ persistentVolumeClaim: { claimName } }] });
const apart = (more = {}) => {
  const term = { labelSelector: {}, topologyKey: 'kubernetes.io/hostname', ...more };
  return { affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } } };
};
const NEEDS_ONE = {
  metadata: aMeta('app'),
  spec: { selector: {}, minAvailable: 1 },
  status: { observedGeneration: 99, disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1, expectedPods: 2 },
};
const TOLERANT = { tolerations: [{ key: 'control-plane', operator: 'Exists' }] };

/**
 * Reads one workload on a cluster with a tainted control plane and a worker. Each entry of `states` describes a pod:
 * `ready 5` is ready and was created 5 s after the change. Pods are named by state and index, as in `ready-0`.
 */
async function read(states, { kind = 'Deployment', pod = {}, spec = {}, status = {}, seconds = 0, ...more } = {}) {
  const { request, restartedAt, taints = [], budgets = [], labels, lists, advises, ...query } = more;
  const owner = { apiVersion: 'apps/v1', kind: kind === 'Deployment' ? 'ReplicaSet' : kind, name: 'app' };
  const pods = states.map((text, at) => {
    const [state, created = -3_600] = text.split(' ');
    const metadata = { uid: `${state}-${at}`, creationTimestamp: time(Number(created)) };
    const found = STATES[state](metadata.creationTimestamp);
    return aPod(metadata.uid, { owner, metadata, spec: { nodeName: 'w1' }, status: found });
  });
  const [replicas, ready] = [states.length, states.filter((text) => text.startsWith('ready')).length];
  const annotations = restartedAt && { 'kubectl.kubernetes.io/restartedAt': restartedAt };
  const counts =
    kind === 'DaemonSet'
      ? { desiredNumberScheduled: replicas, updatedNumberScheduled: replicas, numberAvailable: ready }
      : { replicas, updatedReplicas: replicas, availableReplicas: ready };
  const object = {
    ...aWorkload('app'),
    spec: { replicas, selector: {}, template: { metadata: { annotations, labels }, spec: pod }, ...spec },
    status: { observedGeneration: 99, ...counts, ...status },
  };
  const nodes = [
    { metadata: aMeta('cp1'), spec: { taints: [{ key: 'control-plane', effect: 'NoSchedule' }] } },
    { metadata: { ...aMeta('w1'), labels: { disk: 'ssd' } }, spec: { taints } },
  ];
  const replies = {
    ...lists,
    app: object,
    pods: { items: pods },
    nodes: { items: nodes },
    poddisruptionbudgets: { items: budgets },
    once: { metadata: aMeta('once'), spec: { accessModes: ['ReadWriteOnce'] } },
    many: { metadata: aMeta('many'), spec: { accessModes: ['ReadWriteMany'] } },
  };
  const client = { request: async ({ path, body }) => body ?? replies[path.split('/').at(-1)] };
  const workload = { owner: `default/${kind}/app`, pods: 1, restartable: true };
  const requests = new Map(request && [[workload.owner, request]]);
  const when = { policy: 'Rolling', now: NOW + seconds * 1_000, changedAt: () => NOW, requests, ...query };
  const [found] = await readRollouts(client, when, [{ namespace: 'default', workload }]);
  if (found === undefined) return 'done';
  if (advises) return forHeldWorkloads({ observation: anObservation() }, [found])[0].description;
  if (found.replacements) return `mark ${found.replacements.map(({ name }) => name)}`;
  if (found.heldBy) return `held: ${found.heldBy}`;
  return found.restart ? 'wait' : found.evict ? `evict ${found.evict.name}` : 'rollout';
}

it('measures the age of a pod by the wall clock after the host has slept', async () => {
  const pods = ['ready', 'crashing 3000'];

  expect(await read(pods, { aheadMs: 3_010_000 })).toBe('wait');
  expect(await read(pods, { aheadMs: 3_600_000 })).toMatch(/^held: its pod crashing-1/);
});

describe('a healthy workload that needs a restart', () => {
  it.each([
    ['a ReadWriteOnce volume', { pod: claim('once') }],
    ['a host port and no other node', { pod: PORT }],
    ['a port on the host network', { pod: { hostNetwork: true, containers: [{ ports: [{}] }] } }],
    ['a host port and a selector for its node', { pod: { ...PORT, ...TOLERANT, nodeSelector: { disk: 'ssd' } } }],
    ['anti-affinity and no other node', { pod: apart() }],
    [
      'a host port, as a DaemonSet that surges',
      { kind: 'DaemonSet', pod: PORT, spec: { updateStrategy: { rollingUpdate: { maxSurge: '10%' } } } },
    ],
  ])('has its pod evicted if a surge pod could not start, as with %s', async (_what, options) => {
    expect(await read(['ready'], options)).toBe('evict ready-0');
  });

  it.each([
    ['a ReadWriteMany volume', { pod: claim('many') }],
    ['a host port and a free node', { pod: { ...PORT, ...TOLERANT } }],
    ['anti-affinity within one revision', { pod: apart({ matchLabelKeys: ['pod-template-hash'] }) }],
    ['the Recreate strategy', { pod: PORT, spec: { strategy: { type: 'Recreate' } } }],
    ['no surge', { pod: PORT, spec: { strategy: { rollingUpdate: { maxSurge: 0, maxUnavailable: '10%' } } } }],
    ['a host port, as a DaemonSet', { kind: 'DaemonSet', pod: PORT }],
    ['a volume, as a StatefulSet', { kind: 'StatefulSet', pod: claim('once') }],
  ])('gets a normal rolling restart instead of evictions if it has %s', async (_what, options) => {
    expect(await read(['ready'], options)).toBe('rollout');
  });

  it("does not have its only pod evicted if that pod's node is cordoned", async () => {
    const taints = [{ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }];

    expect(await read(['ready'], { pod: PORT, taints })).toMatch(/^held: its only ready pod is on w1/);
  });
});

describe('a workload that was partly unready before its restart', () => {
  const budgets = [{ metadata: aMeta('strict'), spec: { selector: {} }, status: { disruptionsAllowed: 0 } }];
  const PENDING = 'held: its pod pending-1 cannot be scheduled: 1 Insufficient cpu';
  const CRASHING = 'held: its pod crashing-1 is in CrashLoopBackOff';

  it.each([
    ['has its Pending pod evicted first', ['ready', 'pending'], {}, 'evict pending-1'],
    ['has a ready pod evicted first if another is ready', ['crashing', 'ready', 'ready'], {}, 'evict ready-1'],
    ['keeps its only ready pod if the others fail', ['ready', 'crashing'], {}, CRASHING],
    ['is waited for if a pod may still be starting', ['ready', 'starting -60'], {}, 'wait'],
    [
      'is not restarted if a recent replacement pod is stuck',
      ['ready', 'pending 5', 'ready'],
      { seconds: 60 },
      PENDING,
    ],
    [
      'is not restarted while its PodDisruptionBudget is exhausted',
      ['ready', 'pending'],
      { budgets },
      expect.stringMatching(/^held: PodDisruptionBudget/),
    ],
    ['is not restarted if it is a StatefulSet', ['ready', 'pending', 'ready'], { kind: 'StatefulSet' }, PENDING],
    ['is restarted by eviction if it is a DaemonSet', ['ready', 'crashing'], { kind: 'DaemonSet' }, 'evict ready-0'],
    [
      'is not restarted if it is a DaemonSet whose new revision fails',
      ['ready', 'crashing'],
      { kind: 'DaemonSet', status: { updatedNumberScheduled: 1 } },
      CRASHING,
    ],
    [
      'is not restarted if its controller has not created a missing pod for minutes',
      ['ready'],
      { kind: 'StatefulSet', spec: { replicas: 2 }, seconds: 120 },
      'held: it has only 1 of 2 pods',
    ],
    ['is evicted if no pod is ready', ['starting'], {}, 'evict starting-0'],
    [
      'is left alone in a key rotation if no pod is ready',
      ['starting'],
      { leavesUnready: true },
      'held: its pod starting-0 is not ready',
    ],
  ])('%s', async (_what, states, options, expected) => {
    expect(await read(states, options)).toEqual(expected);
  });
});

describe('restarting a workload by evicting its pods', () => {
  const midway = (states, seconds, more = {}) =>
    read(states, { seconds, request: { at: NOW, pods: new Set(['ready-0']), ready: 2 }, ...more });

  it.each([
    [
      'waits for a replacement pod that starts slowly, even if a surplus pod is Pending',
      ['ready', 'starting 0', 'pending 0'],
      600,
      'wait',
    ],
    ['continues when as many pods are ready as before', ['ready', 'ready 0', 'pending 0'], 10, 'evict ready-0'],
    ['stops if the replacement fails', ['ready', 'crashing 0'], 120, 'held: its pod crashing-1 is in CrashLoopBackOff'],
    ['ends although a pod is still Pending', ['pending 0', 'ready 0', 'ready 0'], 10, 'done'],
  ])('%s', async (_what, states, seconds, expected) => {
    expect(await midway(states, seconds)).toBe(expected);
  });

  it('annotates replacement pods created within the allowed clock skew, so that they are not mistaken for old pods', async () => {
    expect(await midway(['pending 200', 'ready 5', 'ready 130'], 200, { skewMs: 120_000 })).toBe('mark ready-1');
  });
});

describe('a rolling restart that Ichor requested', () => {
  const surging = { restartedAt: time(0), spec: { replicas: 1 }, status: { updatedReplicas: 1 } };
  const quota = { type: 'ReplicaFailure', status: 'True', message: 'exceeded quota' };

  it.each([
    [['ready', 'pending 0'], 20, {}, 'wait'],
    [['ready', 'pending 0'], 30, {}, 'held: its pod pending-1 cannot be scheduled: 1 Insufficient cpu'],
    [['ready', 'crashing 0'], 120, {}, 'held: its pod crashing-1 is in CrashLoopBackOff'],
    [['ready', 'starting 0'], 590, {}, 'wait'],
    [['ready'], 30, { updatedReplicas: 0, conditions: [quota] }, 'held: it cannot create a pod: exceeded quota'],
  ])(
    'is awaited, or reported as stuck if a new pod cannot be created or run (pods %j after %i s, status %j: "%s")',
    async (states, seconds, status, expected) => {
      expect(await read(states, { ...surging, seconds, status: { ...surging.status, ...status } })).toBe(expected);
    },
  );

  const overQuota = { ...surging, seconds: 30, status: { updatedReplicas: 0, conditions: [quota] } };

  it.each([
    [
      ['ready', 'pending 0'],
      {},
      /free some room.*kubectl -n default delete pod ready-0\), which takes the workload down/,
    ],
    [
      ['ready -9', 'ready', 'pending 0'],
      { spec: { replicas: 2 } },
      /pod ready-1\), which leaves 1 of its 2 pods ready/,
    ],
    [['ready'], overQuota, /raise its namespace's quota.*delete pod ready-0/],
    [['ready'], { ...overQuota, restartedAt: undefined }, /quota.*delete pod ready-0/],
    [['ready', 'pending 0'], { spec: { replicas: 2 } }, /free some room on a node, and Ichor continues\.$/],
    [['ready', 'crashing 0'], { seconds: 120 }, /^Fix the cause/],
  ])('advises on making room (pods %j, %j)', async (states, options, advice) => {
    expect(await read(states, { ...surging, seconds: 30, advises: true, ...options })).toMatch(advice);
  });

  it.each([
    ['ready 9', 'deleted', /^done$/],
    ['starting 9', 'deleted', /^held/],
    ['ready', 'ready-0', /^held/],
  ])('that lacks room is over only once the old pod has a ready successor (%s)', async (state, old, expected) => {
    const request = { at: NOW, generation: 0, pods: new Set([old]) };
    expect(await read([state], { ...overQuota, request })).toMatch(expected);
  });
});

describe('a reporter of storage', () => {
  const operationWith = (status = {}) =>
    anObservation({ stage: 'Accepting', targets: ['kubernetes'], status }).operation;
  const one = (status) => ({ items: [{ metadata: { namespace: 'ns', name: 'x' }, status }] });
  const NONE = { cephclusters: { items: [] }, volumes: { items: [] }, replicas: { items: [] } };

  it.each([
    ['healthy', 'Completed', undefined, /^evict ready-0/],
    ['healthy', 'InProgress', undefined, /^held: a Longhorn backup is running/],
    ['degraded', 'Completed', undefined, /^held: Longhorn volume ns\/x is degraded/],
    ['degraded', 'Completed', [], /^wait/],
    ['degraded', 'Completed', [{ name: 'ns/x', count: 1 }], /^evict ready-0/],
  ])(
    'Longhorn with a %s volume, a backup that is %s and the earlier faults %o: %s',
    async (robustness, state, storageFaults, expected) => {
      const lists = { ...NONE, volumes: one({ robustness }), backups: one({ state }) };
      const options = {
        kind: 'DaemonSet',
        labels: { app: 'longhorn-manager' },
        lists,
        operation: operationWith({ storageFaults }),
      };
      expect(await read(['ready', 'ready'], options)).toMatch(expected);
    },
  );

  it.each([
    [['kubernetes', 'etcd'], true, /^evict ready-0/],
    [['kubernetes', 'etcd'], false, /^held: a Longhorn backup/],
    [['kubernetes'], true, /^held: a Longhorn backup/],
  ])('Longhorn during a backup, for the CAs %j (leaked: %s): %s', async (targets, compromised, expected) => {
    const { spec, ...rest } = anObservation({ stage: 'Accepting', targets }).operation;
    const operation = { ...rest, spec: { ...spec, rotation: { targets, compromised } } };
    const lists = { ...NONE, volumes: one({ robustness: 'healthy' }), backups: one({ state: 'InProgress' }) };
    const options = { kind: 'DaemonSet', labels: { app: 'longhorn-manager' }, lists, operation };
    expect(await read(['ready', 'ready'], options)).toMatch(expected);
  });

  it.each([
    ['MON_DISK_LOW', /^rollout/],
    ['OSD_DOWN', /^held: .*OSD_DOWN/],
  ])('Rook with the warning %s: %s', async (check, expected) => {
    const lists = { ...NONE, cephclusters: one({ ceph: { health: 'HEALTH_WARN', details: { [check]: {} } } }) };
    expect(await read(['ready'], { labels: { app: 'rook-ceph-operator' }, lists, operation: operationWith() })).toMatch(
      expected,
    );
  });
});

it('does not restart a StatefulSet while one of its pods is between two crashes', async () => {
  expect(await read(['ready', 'readyAgain', 'ready'], { kind: 'StatefulSet' })).toBe('wait');
  expect(await read(['ready', 'readyAgain', 'ready'], { kind: 'StatefulSet', seconds: 60 })).toBe('rollout');
});

describe('a workload of which only the leader is ready', () => {
  const parallel = { kind: 'StatefulSet', spec: { podManagementPolicy: 'Parallel' } };

  it.each([
    ['a Deployment', ['ready', 'idle', 'idle'], {}, 'evict idle-1'],
    ['a parallel StatefulSet', ['idle', 'ready'], parallel, 'evict idle-0'],
    ['an ordered StatefulSet that could lose its leader for good', ['idle', 'ready'], { kind: 'StatefulSet' }, 'held'],
    ['one whose other pod has only just started', ['ready', 'idle -20'], {}, 'wait'],
    ['one whose other pod used to be ready', ['ready', 'lapsed'], {}, 'held'],
    ['one whose other pod may be a failed replacement', ['ready', 'idle -600'], {}, 'held'],
    ['one with a pod that crashes', ['ready', 'idle', 'crashing'], {}, 'held'],
    ['one in the middle of an update', ['ready', 'idle'], { status: { updatedReplicas: 1 } }, 'held'],
    ['one whose budget needs the leader', ['ready', 'idle'], { budgets: [NEEDS_ONE] }, 'held'],
  ])('begins with a standby, if that is safe: %s', async (_what, states, options, step) => {
    expect(await read(states, options)).toMatch(new RegExp(`^${step}`));
  });

  it.each([
    ['another standby is old', ['ready', 'idle 1', 'idle'], 10, 'evict idle-2'],
    ['a new standby may still become ready', ['ready', 'idle 1'], 140, 'wait'],
    ['it has not', ['ready', 'idle 1'], 160, 'evict ready-0'],
    ['it has', ['ready', 'ready 1'], 20, 'evict ready-0'],
    ['it crashes', ['ready', 'crashing 1'], 160, 'held: its pod crashing-1 is in CrashLoopBackOff'],
    ['no pod has taken over', ['idle 160', 'idle 1'], 170, 'wait'],
    ['one has', ['idle 160', 'ready 1'], 170, 'done'],
  ])('loses its leader last: %s', async (_what, states, seconds, step) => {
    const pods = new Set(['ready-0', 'idle-2']);
    const request = { at: NOW, generation: 0, pods, ready: 1, hasStandbys: true };

    expect(await read(states, { request, seconds })).toBe(step);
  });
});
