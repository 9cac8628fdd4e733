import { describe, expect, it } from 'vitest';
import { ago, anObservation, wasTold } from '../../../test/builders/rotation.ts';
import { decide } from '../decide.ts';
import { remediesOf } from '../remedies/index.ts';

const known = (value) => ({ known: true, value });
const NEXT = { machine: 'cp1', bootID: 'boot-1', since: ago(5) };
const LEAK = {
  rotation: { compromised: true, nodes: anObservation({}).machines.map(({ name, address }) => ({ name, address })) },
};
const CORDON = { effect: { kind: 'cordon', machine: 'cp1' } };

/** The decision, with its remedies, when cp1 reboots next. */
function decided(reboot, { status = {}, spec = {}, ...options } = {}) {
  const applied = ['cp1', 'cp2', 'cp3'].map((name) => wasTold(name, 'Accepting', { bootID: 'boot-1' }));
  const { operation, ...rest } = anObservation({
    ...{ stage: 'Accepting', targets: ['etcd'], leader: 'cp3', ...options },
    status: { applied, waits: [], nextReboot: NEXT, ...status },
  });
  const observation = { ...rest, reboot, operation: { ...operation, spec: { ...operation.spec, ...spec } } };
  const decision = decide(observation);
  return {
    ...decision,
    advice: remediesOf(decision, observation)
      ?.flatMap(({ args = [] }) => args)
      .join(' '),
  };
}

describe('storage before a reboot', () => {
  const osds = (count) => ({ name: 'rook/OSD_DOWN', count });
  const ceph = (checkedAt, ...faults) => ({
    storage: known([{ name: 'ceph', checkedAt, faults: faults.map((each) => ({ ...each, text: each.name })) }]),
  });
  const nextReboot = { ...NEXT, reports: ['ceph t1'] };
  const second = (status = {}, spec = {}) => ({
    status: { etcdRestartedAt: ago(60), nextReboot, storageFaults: [], ...status },
    spec,
  });
  const WAIT = { kind: 'wait', reason: 'AwaitingStorage' };

  it('is read again for each boot of a node', () => {
    const { mark } = decided({}, second({ nextReboot: { ...nextReboot, bootID: 'boot-0' } }));
    expect(mark).toEqual({ nextReboot: { ...NEXT, since: ago(0) } });
  });

  it('delays nothing in a cluster that has none', () => {
    expect(decided({ storage: known([]) }, second())).toMatchObject(CORDON);
  });

  it('stores its faults before the first reboot, and does not wait', () => {
    const { mark } = decided(ceph('t1', osds(1)));
    expect(mark).toEqual({ nextReboot, storageFaults: [osds(1)] });
    expect(decided(ceph('t1', osds(1)), { status: mark })).toMatchObject(CORDON);
  });

  it('does not take the damage from an earlier release or operation as normal', () => {
    expect(decided(ceph('t1', osds(1)), { status: { etcdRestartedAt: ago(60) } }).mark.storageFaults).toEqual([]);
    expect(decided({ ...ceph('t1', osds(1)), earlierFaults: [] }).mark.storageFaults).toEqual([]);
  });

  it('distrusts a healthy report until there is a newer one', () => {
    expect(decided(ceph('t1'), second())).toMatchObject(WAIT);
    expect(decided(ceph('t2'), second())).toMatchObject(CORDON);
    expect(decided(ceph(undefined), second())).toMatchObject(WAIT);
    const later = second({ nextReboot: { ...nextReboot, since: ago(31) } });
    expect(decided(ceph(undefined), later)).toMatchObject(CORDON);
  });

  it('tolerates an old fault until it grows or heals', () => {
    const degraded = second({ storageFaults: [osds(1)] });
    expect(decided(ceph('t2', osds(1)), degraded)).toMatchObject(CORDON);
    expect(decided(ceph('t2', osds(2)), degraded)).toMatchObject(WAIT);
    expect(decided(ceph('t2'), degraded).mark).toEqual({ storageFaults: [] });
  });

  it('is unknown if its reporter may be cut off, unless a newer report shows otherwise', () => {
    const cutOff = (checkedAt) => ({
      storage: known([{ name: 'ceph', checkedAt, faults: [], cutOff: 'ns/DaemonSet/reporter' }]),
    });
    expect(decided(cutOff(undefined), second({ nextReboot: { ...NEXT, reports: ['ceph'] } }, LEAK))).toMatchObject({
      kind: 'blocked',
      message: expect.stringContaining('kubectl -n ns rollout restart daemonset/reporter'),
    });
    expect(decided(cutOff('t1'), { status: { nextReboot } })).toMatchObject(WAIT);
    expect(decided(cutOff('t2'), second())).toMatchObject(CORDON);
  });

  it.each([
    [Infinity, 'wait'],
    [Date.parse(ago(29)), 'wait'],
    [Date.parse(ago(30)), 'act'],
  ])('gives a reporter that its owner has restarted time to catch up (%#)', (reportingSince, kind) => {
    const storage = known([{ name: 'Longhorn', faults: [], reportingSince }]);
    expect(decided({ storage }, second({ nextReboot: { ...nextReboot, since: ago(900) } })).kind).toBe(kind);
  });

  it('remembers a muted check, which looks like any other once Ceph warns of something else', () => {
    const { mark } = decided(ceph('t2', { ...osds(1), isMuted: true }), second());
    expect(decided(ceph('t2', osds(1)), second(mark))).toMatchObject(CORDON);
    expect(decided(ceph('t2', osds(2)), second(mark))).toMatchObject(WAIT);
  });

  it('does not wait for a detached volume, which cannot rebuild', () => {
    expect(decided(ceph('t2', { name: 'lh/pvc', count: 1, isIdle: true }), second())).toMatchObject(CORDON);
  });

  it.each([
    ['rook/OSD_DOWN', ceph('t2', osds(1)), /OSD_DOWN/],
    ['all', ceph('t1'), /has not reported/],
    ['all', { storage: { known: false, why: 'failed', message: 'status 500' } }, /status 500/],
  ])('blocks at the deadline, and continues with --ignore-storage %s', (name, reboot, cause) => {
    const waits = [{ cause: 'AwaitingStorage', until: ago(0) }];
    expect(decided(reboot, second({}, LEAK))).toMatchObject(WAIT);
    expect(decided(reboot, second({ waits }))).toMatchObject({
      kind: 'blocked',
      message: expect.stringMatching(cause),
      advice: expect.stringContaining(`--ignore-storage ${name}`),
    });
    expect(decided(reboot, second({ waits }, { ignoreStorage: [name] }))).toMatchObject(CORDON);
  });
});

const owner = (name) => `apps/Deployment/${name}`;
const pod = (name, rest = {}) => ({
  pod: `apps/${name}`,
  owner: owner(name),
  state: 'ready',
  budgets: [],
  replicas: { size: 1, ready: 1, here: [] },
  product: {},
  ...rest,
});
const REFUSED = pod('a', { cannotReturn: { kind: 'admission', text: 'refused' } });
const down = (state) => [{ owner: owner('z'), state, text: state, missing: 1 }];
const workloads = (pods, rest = {}) => ({ workloads: known({ pods, down: [], ...rest }) });

describe('workloads before a reboot', () => {
  it('block before the cordon if one could not come back, unless it is skipped or secrets have leaked', () => {
    expect(decided(workloads([REFUSED]))).toMatchObject({
      kind: 'blocked',
      advice: expect.stringContaining('--skip-workload apps/Deployment/a'),
    });
    for (const spec of [{ skipWorkloads: ['apps/a'] }, LEAK])
      expect(decided(workloads([REFUSED]), { spec })).toMatchObject(CORDON);
  });

  it('block before the cordon if a budget would never let the drain end', () => {
    const stuck = workloads([pod('a', { budget: 'impossible', budgets: [{}] })]);
    expect(decided(stuck)).toMatchObject({
      kind: 'blocked',
      advice: expect.stringContaining(`--skip-workload ${owner('a')}`),
    });
    for (const spec of [{ skipWorkloads: ['apps/a'] }, LEAK]) expect(decided(stuck, { spec })).toMatchObject(CORDON);
    expect(decided(stuck, { spec: { evacuationHook: '/hook' } }).effect.kind).toBe('evacuate');
    expect(decided(workloads([pod('a', { budget: 'operated' })]))).toMatchObject(CORDON);
  });

  const serving = [{ owner: owner('a'), ready: 3 }];
  const short = workloads([], { down: down('starting'), serving });
  const record = (name) => ({ owner: owner(name), action: 'Drained', readyBefore: 3 });
  const stopped = { readyBefore: [{ owner: owner('z'), ready: 3 }], workloads: [record('z')] };

  it.each([
    ['Auto', 'cordon'],
    ['Never', 'reboot'],
  ])('are counted, with the drain policy %s, before the %s', (drain, kind) => {
    expect(decided(workloads([], { serving }), { spec: { drain } })).toMatchObject({
      effect: { kind },
      mark: { readyBefore: serving },
    });
  });

  it('must be back from the last reboot, or be skipped and stay on record', () => {
    const overdue = (count) => ({
      ...stopped,
      waits: [{ cause: `DrainingControlPlane with ${count} pods missing`, until: ago(0) }],
    });
    const status = overdue(1);
    expect(decided(short, { status: overdue(2) }).kind).toBe('wait');
    expect(decided(short, { status: stopped }).kind).toBe('wait');
    expect(decided(short, { status })).toMatchObject({
      kind: 'blocked',
      advice: expect.stringContaining(`--skip-workload ${owner('z')}`),
    });
    expect(decided(short, { status, spec: { skipWorkloads: ['apps/z'] } })).toMatchObject({
      ...CORDON,
      mark: { readyBefore: serving, workloads: [record('z'), record('a')] },
    });
  });

  it.each([
    [89, 'wait'],
    [90, 'act'],
  ])('that are not back %d s after a reboot make a leak response %s', (seconds, kind) => {
    expect(decided(short, { status: { ...stopped, etcdRebootEndedAt: ago(seconds) }, spec: LEAK }).kind).toBe(kind);
  });

  it.each([
    [5, 5, 'wait'],
    [60, 5, 'act'],
    [5, 30, 'act'],
  ])('with a pod that turned unready %d s ago, %d s into the check: %s', (lapsed, checked, kind) => {
    const lapses = [{ pod: 'apps/a', since: Date.parse(ago(lapsed)) }];
    expect(decided(workloads([], { lapses }), { status: { nextReboot: { ...NEXT, since: ago(checked) } } }).kind).toBe(
      kind,
    );
  });
});

describe('a drain', () => {
  function draining(seconds, pods, { spec = {}, tried = ['z'], ...rest } = {}) {
    const takenDown = tried.map((name) => ({ owner: owner(name), at: ago(seconds) }));
    return decided(workloads(pods, rest), {
      spec,
      status: { etcdDraining: 'cp1', drainStartedAt: ago(seconds), drainTriedAt: ago(10), takenDown },
      except: { cp1: { node: { cordoned: true, cordonedByUs: true } } },
      kubernetes: { draining: known(pods) },
    });
  }

  it('records a batch before it takes it down', () => {
    expect(draining(10, [pod('a'), pod('b'), pod('c', { replicas: undefined })])).toMatchObject({
      effect: { kind: 'drain', spare: ['apps/b'] },
      mark: { takenDown: [{ owner: owner('z') }, { owner: owner('a') }], drainBatch: 2 },
    });
  });

  it.each([
    ['starting', 100, 'wait'],
    ['starting', 301, 'update-status'],
    ['broken', 100, 'wait'],
  ])('with a workload %s for %d s decides: %s', (state, seconds, step) => {
    const { kind, effect } = draining(seconds, [pod('a')], { down: down(state) });
    expect(effect?.kind ?? kind).toBe(step);
  });

  it('counts the return of one workload of a batch as progress', () => {
    expect(draining(301, [pod('a')], { tried: ['y', 'z'], down: down('starting') }).mark).toEqual({
      takenDown: [{ owner: owner('z'), at: ago(301) }],
      drainPodsLeft: 1,
      drainProgressAt: ago(0),
    });
  });

  it('starts no batch beside a pod that a budget holds, and moves the free pods first', () => {
    const held = pod('a', { heldBy: 'a budget', refusal: { isByBudget: true } });

    expect(draining(10, [held, pod('b')]).effect.spare).toEqual(['apps/a']);
    expect(draining(10, [held, pod('b')], { tried: ['a'] }).effect.spare).toEqual(['apps/b']);
    expect(draining(301, [held, pod('b')], { tried: ['a'] }).mark.drainStall.message).toBe(
      'apps/a is held by a budget',
    );
  });

  it('never evicts a pod that cannot come back', () => {
    expect(draining(10, [REFUSED]).mark.drainStall.message).toContain('cannot come back');
    expect(draining(10, [REFUSED, pod('b'), pod('c')], { spec: LEAK }).effect.spare).toEqual(['apps/a']);
  });

  it("passes an operator's budget for a skipped workload only after the timeout, and a storage daemon's never", () => {
    const held = { budget: 'operated', budgets: [{}], heldBy: 'a budget' };
    const spec = { skipWorkloads: ['apps/a'] };
    expect(draining(300, [pod('a', held)], { spec }).effect.kind).toBe('drain');
    expect(draining(301, [pod('a', held)], { spec }).effect.kind).toBe('reboot');

    const pods = [pod('a', { ...held, servesVolumes: true })];
    const drainStall = { ...draining(301, pods, { spec, tried: [] }).mark.drainStall, releasedAt: ago(0) };
    const drainAttempts = [{ machine: 'cp1', count: 2, generation: 1 }];
    const { kind, advice } = decided(workloads(pods), { status: { drainStall, drainAttempts } });
    expect(kind).toBe('blocked');
    expect(advice).not.toMatch(/--drain |--skip/);
  });

  it.each([
    [1, { budget: 'impossible' }, 'RebootingEtcd'],
    [1, { budget: 'operated' }, 'DrainingControlPlane'],
    [301, { budget: 'operated', heldBy: 'a budget' }, 'RebootingEtcd'],
    [301, { state: 'terminating', stoppingMs: 2_000 }, 'RebootingEtcd'],
    [900, { state: 'terminating', stoppingMs: 29_000 }, 'DrainingControlPlane'],
    [900, { state: 'terminating', stoppingMs: 30_000 }, 'RebootingEtcd'],
    [301, { budget: 'operated', servesVolumes: true }, 'DrainingControlPlane'],
  ])('in a leak response, after %d s with a pod of %o: %s', (seconds, held, reason) => {
    expect(draining(seconds, [pod('a', held)], { spec: LEAK }).reason).toBe(reason);
  });

  it('in a leak response, makes one round after the timeout for a pod that nothing has refused', () => {
    expect(draining(309, [pod('a')], { spec: LEAK }).effect.kind).toBe('drain');
    expect(draining(311, [pod('a')], { spec: LEAK }).effect.kind).toBe('reboot');
  });
});
