import { describe, expect, it } from 'vitest';
import { RESUMED_ANNOTATION } from '../../../api/v1alpha1/nodes.ts';
import { budgetFor, replicasOf } from '../../../test/builders/replicas.ts';
import { ago } from '../../../test/builders/rotation.ts';
import { aDrain, altered, terminating } from '../../../test/support/stepped-drain.ts';

const ON_CP1 = { nodeSelector: { host: 'cp1' } };
const SKIP = { spec: { skipWorkloads: ['default/db'] } };
const GUARDED = { labels: { guarded: 'yes' } };
const DNS = replicasOf('dns', 'R1', { spec: ON_CP1 });

const db = (layout, options) => replicasOf('db', layout, options);

describe('a pod that stops', () => {
  const slow = db('R1', { spec: { ...ON_CP1, terminationGracePeriodSeconds: 450 } });

  it('slowly leaves before the other tied pods, and gets its grace period', async () => {
    const drain = aDrain();
    expect(await drain.steps(2, [slow, DNS])).toEqual(['cordon', 'evict db-0']);
    drain.pass(440);
    expect(await drain.step([terminating(slow, 440, 450), DNS])).toBe('wait');
    expect(await drain.step([db('p'), DNS])).toBe('evict dns-0');
    expect(drain.status.downForReboot).toEqual(['default/StatefulSet/db', 'default/StatefulSet/dns']);
  });

  it.each([
    [300, 900, 'evict db-0 dns-0'],
    [301, 900, 'evict db-0'],
    [200, 199, 'evict db-0'],
  ])('with a grace period of %d s and a timeout of %d s leads to: %s', async (grace, drainTimeoutSeconds, step) => {
    const tied = db('R1', { spec: { ...ON_CP1, terminationGracePeriodSeconds: grace } });
    expect(await aDrain({ spec: { drainTimeoutSeconds } }).steps(2, [tied, DNS])).toEqual(['cordon', step]);
  });

  it.each([
    [89, 30, {}, 'wait'],
    [90, 30, {}, 'reboot'],
    [3_599, 9_000, {}, 'wait'],
    [3_599, 9_000, SKIP, 'wait'],
    [3_600, 9_000, {}, 'uncordon'],
    [3_600, 9_000, SKIP, 'reboot'],
    [3_600, 9_000, { spec: { drainTimeoutSeconds: 7_200 } }, 'wait'],
  ])('after %d s of a grace period of %d s, with %j, leads to: %s', async (seconds, grace, options, step) => {
    const drain = aDrain(options);
    await drain.steps(2, [db('R1')]);
    drain.pass(seconds);
    expect(await drain.step([terminating(db('R1'), seconds, grace)])).toBe(step);
  });

  it('never is awaited only after the reboot, also in a later attempt', async () => {
    const [drain, stuck] = [aDrain(), terminating(db('R1'), 100, 30)];
    await drain.steps(2, [db('R1'), DNS]);
    expect(await drain.step([stuck, DNS], { spec: { paused: true } })).toBe('uncordon');
    expect(await drain.steps(2, [stuck, DNS])).toEqual(['cordon', 'evict dns-0']);
    expect(drain.status.readyBefore).toContainEqual({ owner: 'default/StatefulSet/db', ready: 1 });
  });

  it('never does not excuse the eviction of a second replica of three', async () => {
    const drain = aDrain();
    await drain.steps(2, [db('R1 R1 R2')]);
    expect(await drain.step([terminating(db('R1 R1 R2'), 100, 30)])).toBe('wait');
    drain.pass(301);
    expect(await drain.step([terminating(db('R1 R1 R2'), 401, 30)])).toBe('uncordon');
    expect(drain.status.drainStall.message).toMatch(/db-0 is still terminating.*db-1 is waiting/);
  });
});

describe('progress', () => {
  it('is not a refused eviction', async () => {
    const drain = aDrain();
    await drain.steps(2, [db('R1', GUARDED)]);
    drain.pass(200);
    expect(await drain.step([db('R1', GUARDED)])).toBe('evict db-0');
    drain.pass(101);
    expect(await drain.steps(2, [db('R1', GUARDED)])).toEqual(['evict db-0', 'uncordon']);
    expect(drain.status.drainStall.message).toBe('default/db-0 is held by the API server (denied)');
    expect(await drain.step([db('R1', GUARDED)])).toBe('blocked');
    expect(await drain.step([db('R1')])).toBe('cordon');
  });

  it('is a pod that ends although its eviction was refused, as that of a migrated VM does', async () => {
    const vms = (layout) => db(layout, { ...GUARDED, spec: { restartPolicy: 'Never' } });
    const drain = aDrain();
    await drain.steps(2, [vms('R1 R1')]);
    drain.pass(301);
    expect(await drain.steps(2, [vms('F1 R1')])).toEqual(['evict db-1', 'evict db-1']);
  });
});

describe('attempts', () => {
  const healthy = [db('R1 R1'), budgetFor({ name: 'db' }, 1, 2), DNS];
  const full = healthy.with(0, db('p R1'));

  async function stall(drain, before, during) {
    expect(await drain.steps(2, before)).toEqual(['cordon', 'evict db-0']);
    expect(await drain.step(during)).toBe('wait');
    drain.pass(301);
    expect(await drain.step(during)).toBe('uncordon');
  }

  it('the second waits for a workload that has not come back', async () => {
    const drain = aDrain();
    await stall(drain, [db('R1'), DNS], [db('u2'), DNS]);
    expect(await drain.step([db('u2'), DNS])).toBe('blocked');
    expect(drain.last.message).toContain('db-0 is not ready');
    expect(drain.last.remedies.flatMap(({ args }) => args?.slice(2).join(' ') ?? [])).toEqual([
      '--skip-workload default/StatefulSet/db',
      '',
      '--drain-timeout 15m',
    ]);
    expect(await drain.step([db('R2'), DNS])).toBe('cordon');
  });

  it.each([{ generation: 2 }, { annotations: { [RESUMED_ANNOTATION]: ago(0) } }])(
    'end after two, whatever their causes, until the owner acts: %j',
    async (metadata) => {
      const drain = aDrain();
      await stall(drain, [db('R1'), DNS], [db('-'), DNS]);
      await stall(drain, healthy, full);
      expect(await drain.step([db('R2 R3'), DNS])).toBe('blocked');
      expect(drain.last.message).toMatch(/twice.*db-1 is held by PodDisruptionBudget db.*db-0 cannot be scheduled/);
      expect(await drain.step(healthy, { metadata })).toBe('cordon');
      expect(drain.status.drainAttempts).toMatchObject([{ count: 1 }]);
    },
  );

  it('the second does not wait for a guarded pod whose turn had not come', async () => {
    const [drain, vm] = [aDrain(), replicasOf('vm', 'R1', GUARDED)];
    await stall(drain, [db('R1'), vm], [db('u2'), vm]);
    expect(drain.status.drainStall.causes).toEqual(['default/StatefulSet/db']);
    expect(await drain.step([db('R2'), vm])).toBe('cordon');
  });

  it('are free while they only move pods, up to ten', async () => {
    const drain = aDrain();
    for (let attempt = 1; attempt <= 10; attempt += 1) await stall(drain, [db('R1'), DNS], [db('u2'), DNS]);
    expect(drain.status.drainAttempts).toMatchObject([{ count: 10, free: 10 }]);
    expect(await drain.step([db('R2'), DNS])).toBe('blocked');
    expect(drain.last.message).toContain('stopped its drain 10 times');
  });

  const job = replicasOf('job', 'R1', { owner: { apiVersion: 'batch/v1', kind: 'Job' } });
  const anywhere = { spec: { tolerations: [{ operator: 'Exists' }] } };

  it.each([
    ['has moved a pod', [db('R1')], [db('u2')], 1],
    ['has evicted nothing', [db('R1', GUARDED)], [db('R1', GUARDED)], undefined],
    ['has left a pod without a node', [db('R1 R2')], [db('p R2')], undefined],
    ['has stopped a tied pod', [DNS], [replicasOf('dns', 'p')], undefined],
    ['has ended a Job', [db('R1'), job], [db('u2')], undefined],
    ['has evicted a pod that came back to the node', [db('R1', anywhere)], [db('R1', anywhere)], undefined],
  ])('one that a pause ends after it %s', async (_what, before, after, free) => {
    const drain = aDrain();
    await drain.steps(2, before);
    expect(await drain.step(after, { spec: { paused: true } })).toBe('uncordon');
    expect(drain.status.drainAttempts.map((each) => [each.count, each.free])).toEqual([[1, free]]);
  });

  it('the next waits for a pod that stalled the last, while that is within its grace period', async () => {
    const drain = aDrain();
    await drain.steps(2, [db('R1'), DNS]);
    drain.pass(3_600);
    expect(await drain.steps(2, [terminating(db('R1'), 3_600, 7_200), DNS])).toEqual(['uncordon', 'blocked']);
    expect(await drain.step([db('R2'), DNS])).toBe('cordon');
  });

  it('exclude a cordon that a webhook has reverted', async () => {
    const drain = aDrain({ cordon: { cordoned: false, cordonedByUs: true } });
    for (let pause = 1; pause <= 3; pause += 1) {
      expect(await drain.step([DNS])).toBe('cordon');
      drain.status.drainProgressAt = undefined;
      expect(await drain.step([DNS], { spec: { paused: true } })).toBe('uncordon');
    }
  });

  it('include a cordon that someone else has removed, but not a request that failed', async () => {
    const open = { cordon: { cordoned: false, cordonedByUs: false } };
    const drain = aDrain(open);
    await drain.step([DNS]);
    drain.status.drainProgressAt = undefined;
    expect(await drain.steps(3, [DNS])).toEqual(['cordon', 'cordon', 'blocked']);
  });

  it.each([
    [undefined, 'cordon'],
    [true, 'blocked'],
  ])('continue from a stall of 0.9.0 (repeated: %s)', async (isRepeated, step) => {
    const drainStall = { machine: 'cp1', message: '', causes: ['default/db-0'], generation: 1, releasedAt: ago(9) };
    const drain = aDrain({ status: { drainStall: { ...drainStall, isRepeated } } });
    expect(await drain.step([DNS])).toBe(step);
    expect(drain.status.drainAttempts?.[0].count).toBe(isRepeated ? undefined : 2);
  });
});

describe('a workload whose only pod finds no other node', () => {
  const web = (state) => altered(replicasOf('web', 's2'), { status: { containerStatuses: [{ state }] } });

  it.each([
    ['runs', web({ running: {} }), 'evict dns-0'],
    ['cannot pull its image', web({ waiting: { reason: 'ErrImagePull' } }), 'wait'],
    ['cannot be created', replicasOf('web', '-'), 'wait'],
  ])('beside an unready replacement that %s', async (_what, moved, step) => {
    const drain = aDrain();
    await drain.steps(2, [db('R1'), replicasOf('web', 'R1'), DNS]);
    expect(await drain.step([db('p'), replicasOf('web', 'R1'), DNS])).toBe('evict web-0');
    expect(await drain.step([db('p'), moved, DNS])).toBe(step);

    const later = aDrain({ status: { tiedWorkloads: drain.status.tiedWorkloads } });
    expect(await later.steps(2, [db('R1'), replicasOf('web', 'R1')])).toEqual(['cordon', 'evict web-0']);
  });
});

it.each(['R1 R2 u3', 'R1 R2 p', 'R1 R2 -'])(
  'no tied pod stops once a replica elsewhere has failed: %s',
  async (layout) => {
    const drain = aDrain();
    await drain.step([db('R1 R2 R3', { spec: ON_CP1 }), DNS]);
    expect(await drain.step([db(layout, { spec: ON_CP1 }), DNS])).toBe('wait');
    expect(drain.last.message).toContain('would take the majority');
  },
);

it("a skip passes a webhook's refusal", async () => {
  expect(await aDrain(SKIP).steps(2, [db('R1', GUARDED)])).toEqual(['cordon', 'reboot']);
});

it('a pod that another pod owns neither holds its owner nor is awaited', async () => {
  const vm = db('R1', { spec: ON_CP1 });
  const owner = { apiVersion: 'v1', kind: 'Pod', name: 'db-0', uid: vm.pods[0].metadata.uid };
  const drain = aDrain();
  expect(await drain.steps(2, [vm, replicasOf('disk', 'R1', { ...GUARDED, owner })])).toEqual(['cordon', 'evict db-0']);
  expect(drain.status.readyBefore).toHaveLength(1);
});

it.each([
  ['a tied pod', ON_CP1, {}, 'blocked'],
  ['a skipped one', ON_CP1, SKIP, 'evict db-0'],
  ['one that tolerates it', { ...ON_CP1, tolerations: [{ operator: 'Exists' }] }, {}, 'evict db-0'],
  ['a pod that can move', {}, {}, 'evict db-0'],
])("under the owner's cordon, %s", async (_what, spec, options, step) => {
  const cordon = { cordoned: true, cordonedByUs: false };
  expect(await aDrain({ ...options, cordon }).step([db('R1', { spec })])).toBe(step);
});

describe('two replicas that only the node can run, under a budget that needs one', () => {
  const tolerations = [{ key: 'node.kubernetes.io/unschedulable', operator: 'Exists' }];
  const tolerant = (layout) => db(layout, { spec: { ...ON_CP1, tolerations } });
  const others = [budgetFor({ name: 'db' }, 1, 2), DNS];

  it('leave one at a time if they tolerate the cordon, while the other tied pods keep running', async () => {
    const drain = aDrain();
    expect(await drain.steps(2, [tolerant('R1 R1'), ...others])).toEqual(['cordon', 'evict db-0']);
    expect(await drain.step([tolerant('s1 R1'), ...others])).toBe('wait');
    expect(await drain.step([tolerant('R1 R1'), ...others])).toMatch(/^evict db-\d$/);
  });

  it('block before the cordon if they do not', async () => {
    expect(await aDrain().step([db('R1 R1', { spec: ON_CP1 }), ...others])).toBe('blocked');
  });
});
