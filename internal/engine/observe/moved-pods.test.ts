import { describe, expect, it } from 'vitest';
import { clientOf, replicasOf, sized } from '../../../test/builders/replicas.ts';
import { ago } from '../../../test/builders/rotation.ts';
import { decideReboot } from '../../../test/support/next-reboot.ts';
import { aDrain, altered, terminating } from '../../../test/support/stepped-drain.ts';
import { readRebootWorkloads } from './reboot.ts';

const DNS = replicasOf('dns', 'R1', { spec: { nodeSelector: { host: 'cp1' } } });
const CLAIM = { volumes: [{ persistentVolumeClaim: { claimName: 'data' } }] };

/** The pods that are not ready have not run a container yet. */
function fresh({ pods, ...rest }) {
  const isReady = ({ status }) => status.conditions[0].status === 'True';
  const unstarted = (pod) => ({ ...pod, status: { ...pod.status, containerStatuses: [] } });
  return { ...rest, pods: pods.map((pod) => (isReady(pod) ? pod : unstarted(pod))) };
}

const db = (layout) => fresh(replicasOf('db', layout));
const web = (layout, spec) => {
  const { pods, statefulsets } = fresh(replicasOf('web', layout, { spec, owner: { kind: 'ReplicaSet' } }));
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', controller: true }];
  return { pods, deployments: statefulsets, replicasets: [{ metadata: { uid: 'uid-of-web', ownerReferences } }] };
};
const withStatus = (workload, status) => altered(workload, { status });
const unscheduled = (condition) => ({ conditions: [{ type: 'PodScheduled', status: 'False', ...condition }] });

/** An earlier pod of a workload, which is still terminating. */
function oldPod(workload, phase, finalizers = ['example.com/held']) {
  const old = altered(terminating(workload, 500, 30), {
    metadata: { name: 'old', uid: 'old', finalizers },
    status: { phase },
  });
  return { pods: old.pods.slice(0, 1) };
}

describe('the reboot after the last move', () => {
  it.each([
    ['is not created yet', db('-'), 'wait'],
    ['has finished, but is not deleted yet', withStatus(terminating(db('R1'), 3, 30), { phase: 'Succeeded' }), 'wait'],
    ['awaits its volume', db('s2'), 'wait'],
    ['runs', withStatus(db('s2'), { containerStatuses: [{ state: { running: {} } }] }), 'reboot'],
    [
      'has run an init container',
      withStatus(db('s2'), { initContainerStatuses: [{ state: { terminated: { exitCode: 0 } } }] }),
      'reboot',
    ],
    [
      'cannot pull its image',
      withStatus(db('s2'), { containerStatuses: [{ state: { waiting: { reason: 'ErrImagePull' } } }] }),
      'reboot',
    ],
    ['finds no node', db('p'), 'reboot'],
  ])('if the pod %s', async (_what, moved, step) => {
    const drain = aDrain();
    await drain.steps(2, [db('R1')]);
    expect(await drain.step([moved])).toBe(step);
  });

  it('waits for every replica that has moved', async () => {
    const drain = aDrain();
    expect(await drain.steps(2, [db('R1 R1 R2 R3 R3')])).toEqual(['cordon', 'evict db-0 db-1']);
    const half = withStatus(db('s2 s2 R2 R3 R3'), { containerStatuses: [{ state: { running: {} } }] });
    expect(await drain.step([half])).toBe('wait');
    expect(drain.last.message).toMatch(/^waiting for moved pods to start: default.*db$/);
  });

  it.each([
    [59, 'wait'],
    [60, 'reboot'],
  ])('if a pod with a long grace period has been finished for %d s', async (seconds, step) => {
    const drain = aDrain();
    await drain.steps(2, [DNS]);
    const containerStatuses = [{ state: { terminated: { finishedAt: ago(seconds) } } }];
    const finished = withStatus(terminating(DNS, 100, 1_800), { phase: 'Succeeded', containerStatuses });
    expect(await drain.step([finished])).toBe(step);
  });

  it.each([
    [179, 'wait'],
    [180, 'reboot'],
  ])('if the old pod has finished, but still has its claim after %d s', async (seconds, step) => {
    const drain = aDrain();
    await drain.steps(2, [web('R1')]);
    const old = altered(terminating(web('R1', CLAIM), seconds, 30), {
      metadata: { name: 'old', uid: 'old' },
      status: { phase: 'Succeeded' },
    });
    expect(await drain.step([web('s2'), { pods: old.pods }])).toBe(step);
  });

  it('follows in a second attempt if the new pod runs, but may need what the old one holds', async () => {
    const drain = aDrain();
    const locked = [
      withStatus(web('u2'), { containerStatuses: [{ state: { running: {} } }] }),
      oldPod(web('R1'), 'Running'),
      DNS,
    ];
    await drain.steps(2, [web('R1'), DNS]);
    expect(await drain.step(locked)).toBe('wait');
    drain.pass(301);
    expect(await drain.steps(3, locked)).toEqual(['uncordon', 'cordon', 'evict dns-0']);
  });

  it.each([300, 3_600])('waits five minutes at most after the pod left, with a timeout of %d s', async (timeout) => {
    const drain = aDrain({ spec: { drainTimeoutSeconds: timeout } });
    await drain.steps(2, [db('R1')]);
    drain.pass(400);
    expect(await drain.step([db('s2')])).toBe('wait');
    drain.pass(301);
    expect(await drain.step([db('s2')])).toBe('reboot');
  });

  it('does not wait while another workload is down until the node returns', async () => {
    const drain = aDrain();
    await drain.steps(2, [db('R1'), web('R1')]);
    expect(await drain.step([db('p'), web('R1')])).toBe('evict web-0');
    expect(await drain.step([db('p'), web('s2')])).toBe('reboot');
  });

  it('does not wait for a skipped workload', async () => {
    const drain = aDrain({ spec: { skipWorkloads: ['default/db'] } });
    await drain.steps(2, [db('R1')]);
    expect(await drain.step([db('s2')])).toBe('reboot');
  });

  it.each([
    ['has finished', oldPod(web('R1', CLAIM), 'Succeeded'), 'wait'],
    ['hangs without a claim', oldPod(web('R1'), 'Running'), 'wait'],
    ['hangs with the claim', oldPod(web('R1', CLAIM), 'Running'), 'reboot'],
    ['hangs in its unmount', oldPod(web('R1', CLAIM), 'Succeeded', []), 'reboot'],
  ])('if the new pod has not started, and the old one %s', async (_what, old, step) => {
    const drain = aDrain();
    await drain.steps(2, [web('R1')]);
    expect(await drain.step([web('s2'), old])).toBe(step);
  });
});

describe.each([
  ['is preempting', { ...unscheduled({ reason: 'Unschedulable' }), nominatedNodeName: 'cp2' }],
  ['has a scheduling gate', unscheduled({ reason: 'SchedulingGated' })],
  ['awaits a claim', unscheduled({ reason: 'Unschedulable', message: '2 with ReadWriteOncePod access mode in-use' })],
])('a replacement that %s', (_what, status) => {
  it('keeps the last ready replica on the node', async () => {
    const drain = aDrain();
    expect(await drain.steps(2, [web('R1 R1')])).toEqual(['cordon', 'evict web-0']);
    expect(await drain.step([withStatus(web('p R1'), status)])).toBe('wait');
  });

  it('does not make its workload tied', async () => {
    const drain = aDrain();
    await drain.steps(2, [db('R1'), DNS]);
    expect(await drain.step([withStatus(db('p'), status), DNS])).toBe('wait');
    expect(drain.status.tiedWorkloads).toBeUndefined();
  });
});

describe('a terminating pod on the next node', () => {
  const stall = { machine: 'cp2', message: '', causes: [], generation: 1, releasedAt: ago(9) };
  const hung = (layout) => terminating(db(layout), 500, 30);

  it.each([
    ['a replica that is starting', 'Deployment/web', [web('s1 R2 R3'), oldPod(web('R2'), 'Succeeded')], {}, 'wait'],
    ['one that is not created', 'Deployment/web', [web('- R2 R3'), oldPod(web('R2'), 'Running')], {}, 'wait'],
    ['one that awaits a node', 'Deployment/web', [web('p R2 R3'), oldPod(web('R2'), 'Running')], {}, 'wait'],
    ['a second replica', 'StatefulSet/db', [hung('R2 s1 R3')], { drainStall: stall }, 'wait'],
    ['its own successor', 'StatefulSet/db', [hung('R2 R1 R3')], {}, 'cordon'],
  ])('and %s', async (_what, owner, parts, status, step) => {
    const readyBefore = [{ owner: `default/${owner}`, ready: 3 }];
    const decision = await decideReboot(clientOf(...parts), 'cp2', { status: { readyBefore, ...status } });
    expect(decision.effect?.kind ?? decision.kind).toBe(step);
  });
});

describe('a pod that may find no room', () => {
  const big = (layout) => fresh(replicasOf('big', layout, sized(9)));
  const running = (workload) => withStatus(workload, { containerStatuses: [{ state: { running: {} } }] });

  it('moves after the others, and before a tied pod', async () => {
    const drain = aDrain();
    expect(await drain.steps(2, [big('R1'), db('R1'), DNS])).toEqual(['cordon', 'evict db-0']);
    expect(await drain.step([big('R1'), db('s2'), DNS])).toBe('wait');
    expect(await drain.step([big('R1'), db('R2'), DNS])).toBe('evict big-0');
    expect(drain.status.tiedWorkloads).toBeUndefined();
    expect(await drain.step([big('p'), db('R2'), DNS])).toBe('evict dns-0');
  });

  it.each([
    ['has started', running(db('s2 R2 R3')), 0],
    ['has had five minutes', db('s2 R2 R3'), 301],
  ])('moves once a replica that was slow to stop %s', async (_what, moved, seconds) => {
    const drain = aDrain();
    await drain.steps(2, [big('R1'), db('R1 R2 R3')]);
    drain.pass(400);
    expect(await drain.step([big('R1'), db('s2 R2 R3')])).toBe('wait');
    drain.pass(seconds);
    expect(await drain.step([big('R1'), moved])).toBe('evict big-0');
  });

  it('keeps its place beside one of a higher priority, which may make its own room', async () => {
    const vip = replicasOf('vip', 'R1', sized(9, { priority: 1 }));
    expect(await aDrain().steps(2, [big('R1'), db('R1 R2'), vip])).toEqual(['cordon', 'evict big-0 db-0']);
  });

  it('waits for a moved replica to be ready if a tied pod would', async () => {
    const drain = aDrain();
    await drain.steps(2, [big('R1'), db('R1 R2'), DNS]);
    expect(await drain.step([big('R1'), running(db('s3 R2')), DNS])).toBe('wait');
    expect(await drain.step([big('R1'), db('R3 R2'), DNS])).toBe('evict big-0');
  });

  it('keeps its place if its workload can spare it, so that an autoscaler sees it early', async () => {
    expect(await aDrain().steps(2, [big('R1 R1'), db('R1')])).toEqual(['cordon', 'evict big-0 db-0']);
  });

  it('keeps its turn, in case the prediction is wrong', async () => {
    const drain = aDrain();
    expect(await drain.steps(2, [big('R1 R1 R2')])).toEqual(['cordon', 'evict big-0']);
    expect(await drain.step([running(big('s3 R1 R2'))])).toBe('wait');
    expect(await drain.step([big('R3 R1 R2')])).toBe('evict big-1');
  });

  it('is not held back while another workload is down until the reboot', async () => {
    const drain = aDrain();
    await drain.steps(2, [big('R1'), db('R1'), web('R1')]);
    expect(await drain.step([big('R1'), db('p'), web('R1')])).toBe('evict big-0 web-0');
  });

  it('does not wait for a primary that may be waiting for it', async () => {
    const pair = replicasOf('pg', 'R1 R1', { spec: (index) => sized(index * 9).spec });
    const guarded = altered(pair, { metadata: { labels: { guarded: 'yes' } } });
    expect(await aDrain().steps(2, [guarded])).toEqual(['cordon', 'evict pg-1']);
  });

  it("is a single stateful pod, if a Deployment's replica would take its room", async () => {
    const parts = [replicasOf('app', 'R1', sized(5)), web('R1 R2', sized(5).spec)];
    expect(await aDrain().steps(2, parts)).toEqual(['cordon', 'evict web-0']);
  });

  it('is predicted once', async () => {
    const options = { now: Date.parse(ago(0)), room: {} };
    const read = (...parts) =>
      readRebootWorkloads(clientOf(replicasOf('app', 'R1', sized(1)), ...parts), 'cp1', {}, options);
    expect((await read(big('R2 R3'))).pods).toMatchObject([{ lacksRoom: true, isTied: false }]);
    expect((await read()).pods).toMatchObject([{ lacksRoom: true }]);
  });
});
