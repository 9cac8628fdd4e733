import { expect, it } from 'vitest';
import { aMeta } from '../../../test/builders/kube-objects.ts';
import { budgetFor, clientOf, replicasOf, sized } from '../../../test/builders/replicas.ts';
import { anObservation } from '../../../test/builders/rotation.ts';
import { noteText } from '../../rotation/notes.ts';
import { drainWarnings } from './drain-warnings.ts';
import { checkKubernetes } from './dry-run-kubernetes.ts';

const CLUSTER = { apiVersion: 'postgresql.cnpg.io/v1', kind: 'Cluster' };
const LONGHORN = {
  owner: { apiVersion: 'longhorn.io/v1beta2', kind: 'InstanceManager' },
  labels: { 'longhorn.io/component': 'instance-manager' },
};
const PINNED = { spec: { nodeSelector: { host: 'cp1' } } };
const PLANES = ['cp1', 'cp2', 'cp3'];

/** It allows no eviction of the first pod. */
const STRICT = budgetFor({ name: 'db', index: '0' }, 1, 1);
const db = (layout, options) => replicasOf('db', layout, options);

/** What a plan says about these objects without `--verbose`. */
async function warned(parts, spec = {}, nodes = Infinity) {
  const { operation, machines, ...rest } = anObservation({});
  const observation = {
    ...rest,
    machines: machines.slice(0, nodes),
    operation: { ...operation, spec: { ...operation.spec, ...spec } },
  };
  const { notes: all } = await drainWarnings(
    { session: { anyKube: (_, work) => work(clientOf(...parts)) } },
    observation,
    PLANES.slice(0, nodes),
  );
  return all
    .filter(({ rank }) => rank !== 'background')
    .map(noteText)
    .join(' ');
}

it.each([
  ['an impossible budget', [db('R1'), STRICT], /cannot finish.*default\/db.*--skip-workload/],
  [
    'a running Job',
    [db('R1 F1', { owner: { apiVersion: 'batch/v1', kind: 'Job' } })],
    /^Draining ends .*running Jobs.*db\.$/,
  ],
  [
    'a tied pod with a long grace period',
    [db('R1', { spec: { ...PINNED.spec, terminationGracePeriodSeconds: 301 } })],
    /have a long grace period.*default\/db-0 \(301 s\)/,
  ],
  ['a used-up budget', [db('R1 u2'), budgetFor({ name: 'db' }, 1, 2)], /no eviction of \S+db \(1 of 2 ready\).*block/],
  [
    'a lone CloudNativePG instance',
    [db('R1', { owner: CLUSTER }), STRICT],
    /cannot finish.*enablePDB: false.*Down while they start.*default\/db/,
  ],
  [
    "an operator's pod",
    [db('R1', LONGHORN), STRICT],
    /^The drain waits for an operator.*hold storage.*db-0.*--evacuation-hook/,
  ],
  [
    'a degraded workload',
    [db('R1 R2 u3')],
    /^A reboot would take the majority from \S+db \(2 of 3 ready\), so .* block/,
  ],
  ['a majority that cannot move', [db('R1 R1 R2', PINNED)], /^These workloads have no majority.*db/],
  ['replicas that cannot move', [db('R1 R1', PINNED)], /^Down for a whole reboot of their node: \S+db\.$/],
  [
    'single replicas that can and cannot move',
    [db('R1'), replicasOf('dns', 'R1', PINNED)],
    /^Down for a whole reboot of their node: \S+dns\. Down while they start on another node: \S+db\.$/,
  ],
  ['a pod that is still starting', [db('s1', PINNED)], /^Down for a whole reboot/],
  [
    'a pod that its StatefulSet would not create',
    [db('u2 R1', { policy: 'OrderedReady' })],
    /will block.*db-0 is not ready/,
  ],
  [
    'data in an emptyDir',
    [
      db('R1 R2', {
        spec: { volumes: [{ name: 'data', emptyDir: {} }], containers: [{ volumeMounts: [{ name: 'data' }] }] },
      }),
    ],
    /erases the data .*db-0 \(emptyDir data\)/,
  ],
])('a rotation plan warns of %s', async (_what, parts, text) => {
  expect(await warned(parts)).toMatch(text);
});

const volumes = [
  { name: 'data', persistentVolumeClaim: { claimName: 'data' } },
  { name: 'scratch-data', emptyDir: {} },
];
const scratch = {
  volumes: [
    { name: 'work', emptyDir: {} },
    { name: 'shm', emptyDir: { medium: 'Memory' } },
  ],
  containers: [{ volumeMounts: [{ name: 'work', mountPath: '/tmp' }] }],
};

it.each([
  [
    'a healthy CloudNativePG cluster',
    [
      db('R1 R2 R3', { owner: CLUSTER, spec: { volumes } }),
      STRICT,
      { persistentvolumeclaims: [{ metadata: aMeta('data') }] },
    ],
  ],
  ['replicas that can move in turn', [db('R1 R1')]],
  ['scratch space', [db('R1 R2', { spec: scratch })]],
  ['the budget of a Pending pod, which the eviction API ignores', [db('p1'), STRICT]],
  ['the budget of a pod that is down, which stays', [db('u1'), STRICT]],
])('a rotation plan says nothing of %s', async (_what, parts) => {
  expect(await warned(parts)).toBe('');
});

it('a rotation plan says that a drain waits for the operator that owns a budget', async () => {
  const [budget] = STRICT.poddisruptionbudgets;
  const owned = { ...budget, metadata: { ...budget.metadata, ownerReferences: [CLUSTER] } };
  expect(await warned([db('R1'), { poddisruptionbudgets: [owned] }])).toMatch(/^The drain waits for an operator/);
});

it('a rotation plan announces no block for a skipped workload, but its outage', async () => {
  const spec = { skipWorkloads: ['default/db'] };
  expect(await warned([db('R1'), STRICT], spec)).toMatch(/^These PodDisruptionBudgets .* stop with the node/);
  expect(await warned([db('R1 R2 u3')], spec)).toMatch(/^These workloads have no majority/);
  expect(await warned([db('R1 R1')], spec)).toMatch(/^Down while they start/);
});

it('a rotation plan warns about storage daemons even with `--drain never`, unless an evacuation hook is set', async () => {
  const parts = [db('R1', LONGHORN), STRICT];
  expect(await warned(parts, { drain: 'Never' })).toMatch(/^These pods hold storage/);
  expect(await warned(parts, { drain: 'Never', evacuationHook: '/hook' })).toBe('');
});

it('a rotation plan says that reboots seal Vault, and wait for it unless there is one node', async () => {
  const parts = [db('R1', { labels: { 'app.kubernetes.io/name': 'vault' } })];
  expect(await warned(parts)).toMatch(/Reboots seal.*db.*The next reboot waits/);
  expect(await warned(parts, {}, 1)).toMatch(/^Reboots seal.*unseal each new pod\.$/);
});

it('the estimate counts the batches of single replicas, the turns of others, and the start of a tied pod', async () => {
  const { machines, ...rest } = anObservation({});
  const perRound = async (...parts) => {
    const session = { anyKube: (_, work) => work(clientOf(...parts)) };
    // Each of the three reboots first waits for the controllers.
    return Math.round(
      (3 * ((await drainWarnings({ session }, { ...rest, machines }, PLANES)).drainMs - 5_000)) / 1_000,
    );
  };
  const spec = { containers: [{ readinessProbe: { initialDelaySeconds: 25 } }] };
  const singles = (count) => Array.from({ length: count }, (_, index) => replicasOf(`app${index}`, 'R1', { spec }));

  expect(await perRound(...singles(3))).toBe(2 * 30 + 5);
  expect(await perRound(...singles(15))).toBe(4 * 30 + 5);
  expect(await perRound(...singles(1), db('R1 R1 R1', { spec }))).toBe(3 * 30 + 5);
  expect(await perRound(...singles(1), db('R1', { spec: { ...spec, ...PINNED.spec } }))).toBe(2 * 30);
});

it.each([
  ['R1 R2', 0],
  ['R1', 1],
])('a dry run counts the refused eviction of a primary among %s as %d findings', async (layout, count) => {
  const { request } = clientOf(db(layout, { owner: CLUSTER }), STRICT);
  const view = { controlPlanes: async () => [{ name: 'cp1' }], session: { anyKube: (_, work) => work({ request }) } };

  const results = await checkKubernetes({ view, request: { targets: ['etcd'] }, plan: { podsToRestart: [] }, now: 0 });
  expect(results.find(({ change }) => change === 'drain').found).toHaveLength(count);
});

it.each([
  ['a single replica', [db('R1', sized(9))], /^Other nodes may have no room for pods of \S+db\. .*other pods\.$/],
  ['every replica', [db('R1 R1', sized(9))], /no room.*stop every replica of \S+db\.$/],
  ['a majority', [db('R1 R1 R2', sized(9))], /^Other nodes.*take the majority from \S+db\.$/],
  ['the last replica', [db('R1 R1', sized(5)), replicasOf('web', 'R1', sized(5))], /no room for pods of default\/db\./],
  ['a spare replica', [db('R1 R2', sized(5)), replicasOf('web', 'R1', sized(5))], /no room for pods of default\/db\./],
  ['a minority', [db('R1 R2 R3', sized(5))], /^Other nodes.*other pods\.$/],
  [
    'the lower priority',
    [replicasOf('app', 'R1', sized(5)), db('R1 R1', sized(5, { priority: 1 }))],
    /no room for pods of default\/app\./,
  ],
])('a rotation plan warns that there may be no room for %s', async (_what, parts, warning) => {
  expect(await warned(parts)).toMatch(warning);
  expect(await warned(parts, { drain: 'Never' })).not.toContain('room');
});
