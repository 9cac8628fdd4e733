import { describe, expect, it } from 'vitest';
import { aMeta } from '../../../test/builders/kube-objects.ts';
import { budgetFor, clientOf, replicasOf } from '../../../test/builders/replicas.ts';
import { ago, anObservation } from '../../../test/builders/rotation.ts';
import { decideReboot } from '../../../test/support/next-reboot.ts';

const nodes = anObservation({}).machines.map(({ name, address }) => ({ name, address }));
const LEAK = { rotation: { compromised: true, nodes } };
const SKIP = { skipWorkloads: ['default/db'] };
const PINNED = { spec: { nodeSelector: { host: 'cp1' } } };
const POSTGRES = { owner: { apiVersion: 'postgresql.cnpg.io/v1', kind: 'Cluster' } };
const PRIMARY = budgetFor({ name: 'db', index: '0' }, 1, 1);

const db = (layout, options) => replicasOf('db', layout, options);
const budget = (minAvailable, expected) => budgetFor({ name: 'db' }, minAvailable, expected);
const mounting = (claimName) => ({ volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }] });
const claim = (name, volume = {}, metadata = {}) => ({
  persistentvolumeclaims: [{ metadata: aMeta(name, metadata), spec: { volumeName: name } }],
  persistentvolumes: [{ metadata: aMeta(name), spec: volume }],
});
const stepOf = ({ kind, effect }) => effect?.kind ?? kind;
const beforeCordon = (parts, spec) => decideReboot(clientOf(...parts), 'cp1', { spec });

/** The decision in a drain of cp1 that began with `before`, once its progress is recorded. */
async function inDrain(before, now = before, { spec = {}, status = {} } = {}) {
  const { mark } = await beforeCordon(before, spec);
  return decideReboot(clientOf(...now), 'cp1', { spec, status: { ...mark, ...status, drainPodsLeft: 0 } });
}

describe('replicas that share a node', () => {
  it('leave one at a time, beside those of other workloads', async () => {
    const { effect } = await inDrain([
      db('R1 R1 R2'),
      replicasOf('dns', 'R1 R1'),
      replicasOf('sole', 'R1'),
      replicasOf('web', 'R1 R2'),
    ]);
    expect(effect.spare).toEqual(['default/db-1', 'default/dns-1']);
  });

  it.each([
    ['R1 R1 R2', '- R1 R2', 'wait'],
    ['R1 R1 R2', 'u3 R1 R2', 'wait'],
    ['R1 R1 R2', 'R3 R1 R2', 'drain'],
    ['R1 R1 R2', 'p R1 R2', 'drain'],
    ['R1 R1', 'u2 R1', 'wait'],
    ['R1 s1', 'R1 s1', 'wait'],
    ['R1 s2', 'R1 s2', 'wait'],
    ['R1 R1 R1', 'p - R1', 'drain'],
    ['R1 R1 R2 R2 p', '- R1 R2 R2 p', 'wait'],
    ['R1 R1 R2 R2 u3', 'p R1 R2 R2 u3', 'wait'],
    ['R1 R1 R2', 'p R1 u2', 'wait'],
    ['R1 R1 R2', 'p R1 p', 'wait'],
    ['R1 R1 R3', 'R2 R1 p', 'wait'],
    ['R1 R1 R2 R3 R3', 'p R1 R2 R3 -', 'wait'],
    ['R1 R2 R3', 'R1 R2 u3', 'wait'],
  ])('from %s to %s: %s', async (before, now, step) => {
    const status = { takenDown: [{ owner: 'default/StatefulSet/db', at: ago(0) }] };
    const decision = await inDrain([db(before)], [db(now)], { status });
    expect([stepOf(decision), decision.effect?.spare]).toEqual([step, undefined]);
  });

  it.each([
    ['the others are a majority', [db('R1 R1 R2 R2 R3')], {}],
    ['they share a volume', [db('R1 R1', { spec: mounting('data') }), claim('data')], {}],
    ['they are skipped', [db('R1 R1 R2')], SKIP],
    ['secrets have leaked', [db('R1 R1 R2')], LEAK],
  ])('leave together if %s', async (_what, parts, spec) => {
    expect((await inDrain(parts, parts, { spec })).effect).toEqual({ kind: 'drain', machine: 'cp1' });
  });

  it('wait no longer for a starting pod because the host has slept', async () => {
    const client = clientOf(db('R1 s2'));
    const { mark } = await decideReboot(client, 'cp1');
    const status = { ...mark, drainPodsLeft: 0 };

    expect(stepOf(await decideReboot(client, 'cp1', { status, sleptMs: 3_600_000 }))).toBe('drain');
  });

  it('leave before their primary', async () => {
    expect((await inDrain([db('R1 R1 R2', POSTGRES), PRIMARY])).effect.spare).toEqual(['default/db-0']);
  });

  it('each get the whole deadline', async () => {
    const at = (seconds) =>
      inDrain([db('R1 R1 R1')], [db('u2 R1 R1')], {
        status: { drainStartedAt: ago(900), drainProgressAt: ago(seconds) },
      });
    expect((await at(300)).kind).toBe('wait');
    expect((await at(301)).mark.drainStall.message).toContain('db-0');
  });
});

describe('the order of a drain', () => {
  const app = (name, layout = 'R1', options = {}) => replicasOf(name, layout, options);
  const taken = (...names) => names.map((name) => ({ owner: `default/StatefulSet/${name}`, at: ago(0) }));
  const term = { labelSelector: { matchLabels: { name: 'db' } }, topologyKey: 'host' };
  const required = (kind) => ({
    spec: { affinity: { [kind]: { requiredDuringSchedulingIgnoredDuringExecution: [term] } } },
  });
  const onlyCp1 = { matchExpressions: [{ key: 'host', operator: 'In', values: ['cp1'] }] };
  const port = { spec: { containers: [{ ports: [{ hostPort: 53 }] }] } };

  it.each([
    ['a selector', [db('R1', PINNED)]],
    [
      'a local volume',
      [
        db('R1', { spec: mounting('disk') }),
        claim('disk', { nodeAffinity: { required: { nodeSelectorTerms: [onlyCp1] } } }),
      ],
    ],
    ['a host port', [db('R1 R2 R3', port)]],
    ['anti-affinity', [db('R1 R2 R3', required('podAntiAffinity'))]],
  ])('stops a pod that %s ties to the node only when the others have moved and are back', async (_what, tied) => {
    const before = [...tied, app('web')];
    const { effect, mark } = await inDrain(before);
    expect(effect.spare).toEqual(['default/db-0']);
    expect((await inDrain(before, [...tied, app('web', 's2')], { status: mark })).kind).toBe('wait');
    const last = await inDrain(before, [...tied, app('web', 'R2')], { status: mark });
    expect(last.effect).toEqual({ kind: 'drain', machine: 'cp1' });
    expect(last.mark).toHaveProperty('takenDown', undefined);
  });

  it.each([
    ['a port that another node has free', [db('R1 R2', port)], undefined],
    ['anti-affinity with a node to spare', [db('R1 R2', required('podAntiAffinity'))], undefined],
    ['affinity to a pod on this node', [db('R1'), app('web', 'R1', required('podAffinity'))], ['default/web-0']],
  ])('judges %s', async (_what, parts, spare) => {
    expect((await inDrain([...parts, app('dns', 'R1 R2')])).effect.spare).toEqual(spare);
  });

  it('lets a pod go last once the replacement of its sibling has found no node', async () => {
    const { effect } = await inDrain([db('R1 R1'), app('web')], [db('p R1'), app('web')]);
    expect(effect.spare).toEqual(['default/db-1']);
  });

  it('stops the tied pods together, and none while a budget refuses one of them', async () => {
    const before = [db('R1 R2', PINNED), budget(1, 2), app('dns', 'R1', PINNED)];
    expect((await inDrain(before)).effect).toEqual({ kind: 'drain', machine: 'cp1' });
    expect((await inDrain(before, before.with(0, db('R1 u2', PINNED)))).kind).toBe('wait');
  });

  it('first asks for a tied pod that a webhook guards, and alone', async () => {
    const { effect } = await inDrain([db('R1', { ...PINNED, labels: { guarded: 'yes' } }), app('dns', 'R1', PINNED)]);
    expect(effect.spare).toEqual(['default/dns-0']);
  });

  it('leaves a pod that is down on the node, whatever its budget says', async () => {
    expect(stepOf(await inDrain([db('u1'), budget(1, 1)]))).toBe('reboot');
    expect((await inDrain([db('u1'), budget(1, 1), app('web')])).effect.spare).toEqual(['default/db-0']);
  });

  it('moves single replicas in batches that double, from one drain to the next', async () => {
    const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
    const moved = (count, last = 'R2') =>
      names.map((name, index) => app(name, index < count - 1 ? 'R2' : index < count ? last : 'R1'));
    const status = {};
    const sizes = [];
    for (let count = 0; count < names.length; count = status.takenDown.length) {
      if (count > 0)
        expect((await inDrain(moved(0), moved(count, 's2'), { status })).message).toMatch(/^waiting for stopped/);
      const { effect, mark } = await inDrain(moved(0), moved(count), { status });
      sizes.push(names.length - count - (effect.spare?.length ?? 0));
      Object.assign(status, mark);
    }
    expect(sizes).toEqual([1, 2, 4, 1]);
    expect(
      (await inDrain(moved(0), moved(0), { status: { drainBatch: status.drainBatch } })).effect.spare,
    ).toBeUndefined();
  });

  it('finishes a batch that a kill has cut short, without growing it', async () => {
    const parts = [app('a'), app('b'), app('c')];
    const { effect, mark } = await inDrain(parts, parts, { status: { takenDown: taken('b'), drainBatch: 2 } });
    expect(effect.spare).toEqual(['default/a-0', 'default/c-0']);
    expect(mark).not.toHaveProperty('drainBatch');
  });
});

describe('before the cordon', () => {
  const onlyCp1 = { matchExpressions: [{ key: 'host', operator: 'In', values: ['cp1'] }] };
  const disks = [0, 1].map((index) =>
    claim(`disk-${index}`, { nodeAffinity: { required: { nodeSelectorTerms: [onlyCp1] } } }),
  );

  it.each([
    ['a replica of three is down', [db('R1 R2 u3')], 'blocked'],
    ["an operator's replica is down", [db('R1 R2 u3', POSTGRES)], 'blocked'],
    ['a replica is only between two crashes', [db('R1 R2 c3')], 'wait'],
    ['a replica has no pod yet', [db('R1 R2 -')], 'wait'],
    ['the two that are left could move', [db('R1 R1 u3')], 'blocked'],
    ['the majority would be lost even when healthy', [db('R1 R1 u3', PINNED)], 'cordon'],
    ['there is no majority anyway', [db('R1 u2 u3')], 'cordon'],
    ['the unready replica is on this node', [db('u1 R2 R3')], 'cordon'],
    ['a replica of five is down', [db('R1 R2 R2 R3 u3')], 'cordon'],
    ['a stateless replica is down', [db('R1 R2 u3', { owner: { kind: 'ReplicaSet' } })], 'cordon'],
    ['an ordered set would not create its pod again', [db('u2 R1', { policy: 'OrderedReady' })], 'blocked'],
    ['the earlier pod of an ordered set is on this node too', [db('u1 R1', { policy: 'OrderedReady' })], 'blocked'],
    ['the earlier pod of an ordered set is starting', [db('s2 R1', { policy: 'OrderedReady' })], 'wait'],
    ['the earlier pod of an ordered set is between two crashes', [db('c2 R1', { policy: 'OrderedReady' })], 'wait'],
    ['only a later pod of an ordered set is down', [db('R1 u2', { policy: 'OrderedReady' })], 'cordon'],
    ['a budget counts a failed pod', [db('R1 F2'), budget(1, 2)], 'blocked'],
    ['a sick replica has used up a budget', [db('R1 u2'), budget(1, 2)], 'blocked'],
    ['the sick replica under a budget is on this node', [db('u1 R2'), budget(1, 2)], 'cordon'],
    ['the pods of a budget can move in turn', [db('R1 R1'), budget(1, 2)], 'cordon'],
    ['the pods of a budget select this node', [db('R1 R1', PINNED), budget(1, 2)], 'blocked'],
    [
      'the pods of a budget have local disks',
      [db('R1 R1', { spec: (index) => mounting(`disk-${index}`) }), ...disks, budget(1, 2)],
      'blocked',
    ],
    ["the owner's budget needs all of an operator's pods", [db('R1 R2 R3', POSTGRES), budget(3, 3)], 'blocked'],
    ["a primary's only standby is sick", [db('R1 u2', POSTGRES), PRIMARY], 'blocked'],
  ])('if %s, only a skip or a leak changes the step', async (_what, parts, step) => {
    const decisions = await Promise.all([{}, SKIP, LEAK].map((spec) => beforeCordon(parts, spec)));
    expect(decisions.map(stepOf)).toEqual([step, 'cordon', 'cordon']);
  });

  it('the offer to skip an ordered set says what stays down', async () => {
    const { remedies } = await beforeCordon([db('u2 R1 R3', { policy: 'OrderedReady' })]);
    expect(remedies[1].description).toMatch(/stay down .*: default\/db-1\. So do the later pods/);
  });

  it("nothing overrides a storage daemon's used-up budget", async () => {
    const monitors = [db('R1 u2', { labels: { app: 'rook-ceph-mon' } }), budget(1, 2)];
    for (const spec of [SKIP, LEAK]) expect((await beforeCordon(monitors, spec)).kind).toBe('blocked');
  });
});

it('the next drain waits until an operator has replaced the unready pod that a reboot ended', async () => {
  const { readyBefore } = (await beforeCordon([db('u1 R2 R3', POSTGRES)])).mark;
  const next = (layout) => decideReboot(clientOf(db(layout, POSTGRES)), 'cp2', { status: { readyBefore } });

  expect(await next('F1 R2 R3')).toMatchObject({ kind: 'wait', message: expect.stringContaining('no new pod') });
  expect((await next('s1 R2 R3')).message).toContain('would take the majority');
  expect(stepOf(await next('R1 R2 R3'))).toBe('cordon');
});

it('a skipped pod stops with its node if a sick replica has used up its budget, but not if the drain has', async () => {
  const now = [db('u2 R1'), budget(1, 2)];
  expect(stepOf(await inDrain(now, now, { spec: SKIP }))).toBe('reboot');
  expect(stepOf(await inDrain([db('R1 R1'), budget(1, 2)], now, { spec: SKIP }))).toBe('drain');
});

describe.each([
  ['a skip', SKIP],
  ['a leak', LEAK],
])('beside Longhorn, a pod that would stay after %s', (_what, spec) => {
  const cluster = (driver, metadata) => [
    db('R1', { ...POSTGRES, spec: mounting('data') }),
    PRIMARY,
    claim('data', { csi: { driver } }, metadata),
    replicasOf('manager', 'R1', {
      owner: { apiVersion: 'longhorn.io/v1beta2', kind: 'InstanceManager' },
      labels: { 'longhorn.io/component': 'instance-manager' },
    }),
    budgetFor({ name: 'manager' }, 1, 1),
  ];

  it.each([
    ['driver.longhorn.io', 'force'],
    ['nfs.csi.k8s.io', 'spare'],
  ])('with a volume of %s is listed under %s', async (driver, list) => {
    const { effect } = await inDrain(cluster(driver), undefined, { spec });
    expect(effect).toEqual({ kind: 'drain', machine: 'cp1', [list]: ['default/db-0'] });
  });

  it.each([
    ['block-if-contains-last-replica', 'blocked'],
    ['allow-if-replica-is-stopped', 'cordon'],
  ])('and whose volume has its last replica on the node, under %s: %s', async (value, step) => {
    const replica = (volumeName, nodeID) => ({ spec: { volumeName, nodeID, healthyAt: ago(60) } });
    const replicas = [replica('lone', 'cp1'), replica('pair', 'cp1'), replica('pair', 'cp2')];
    const longhorn = { replicas, settings: [{ metadata: aMeta('node-drain-policy'), value }] };
    const decision = await beforeCordon([...cluster('driver.longhorn.io'), longhorn], spec);
    expect(stepOf(decision)).toBe(step);
    expect(/replica of lone\).*node-drain-policy/.test(JSON.stringify(decision))).toBe(step === 'blocked');
  });

  it('blocks before the cordon if its claim is being deleted', async () => {
    expect(await beforeCordon(cluster('driver.longhorn.io', { deletionTimestamp: ago(5) }), spec)).toMatchObject({
      kind: 'blocked',
      message: expect.stringMatching(/db-0.*being deleted/),
    });
  });
});
