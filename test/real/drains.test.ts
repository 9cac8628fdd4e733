import { afterAll, beforeAll, expect, it } from 'vitest';
import { readRebootWorkloads } from '../../internal/engine/observe/reboot.ts';
import { drainRound, type KubeClient, listPods } from '../../pkg/kube/index.ts';
import { readStorageHealth } from '../../pkg/kube/nodes/storage-health.ts';
import { isServing } from '../../pkg/kube/workloads/pod-trouble.ts';
import { CONTROL_PLANE_TOOLS, type ControlPlane, startControlPlane } from '../integration/kube/control-plane.ts';
import { decideReboot } from '../support/next-reboot.ts';
import { describeReal } from '../support/real.ts';
import { APPLICATIONS, cephOperator, ENFORCE } from '../talos/applications.ts';

const PATIENT = { timeout: 180_000, interval: 500 };
const NODES = ['cp1', 'cp2', 'cp3', 'w1'];
const READY = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };

describeReal('what Ichor reads before a reboot, on a real control plane', { tools: CONTROL_PLANE_TOOLS }, () => {
  let plane: ControlPlane;
  let client: KubeClient;
  let heartbeats: NodeJS.Timeout;

  const create = (path, body) =>
    client.request({ method: 'POST', path, body, contentType: 'application/json', doing: path });
  const patch = (path, body) =>
    client.request({ method: 'PATCH', path, body, contentType: 'application/merge-patch+json', doing: path });

  /** Plays scheduler and kubelet for the next pod of a workload. */
  async function place(namespace: string, name: string, node: string | undefined, status: object = READY) {
    const pending = async () =>
      (await listPods(client, { namespace, labelSelector: `name=${name}` })).find(({ spec }) => !spec.nodeName);
    await expect.poll(pending, PATIENT).toBeDefined();
    const pod = (await pending()).metadata.name;
    const path = `/api/v1/namespaces/${namespace}/pods/${pod}`;
    if (node) await create(`${path}/binding`, { metadata: { name: pod }, target: { name: node } });
    await patch(`${path}/status`, { status });
  }

  beforeAll(async () => {
    plane = await startControlPlane({ controllerManager: true });
    client = plane.client();
    expect(await readStorageHealth(client)).toEqual([]);
    for (const name of NODES) await create('/api/v1/nodes', { metadata: { name } });
    // Without heartbeats, the controller manager would mark the pods as not ready.
    heartbeats = setInterval(() => {
      const status = { conditions: [{ type: 'Ready', status: 'True', lastHeartbeatTime: new Date().toISOString() }] };
      void Promise.allSettled(NODES.map((name) => patch(`/api/v1/nodes/${name}/status`, { status })));
    }, 10_000);
    for (const body of APPLICATIONS) {
      const { apiVersion, kind, metadata } = body;
      const scope = metadata.namespace ? `/namespaces/${metadata.namespace}` : '';
      await create(`/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}${scope}/${kind.toLowerCase()}s`, body);
    }
  });
  afterAll(() => {
    clearInterval(heartbeats);
    return plane[Symbol.asyncDispose]();
  });

  it('keeps two of three movable replicas ready through the drains of all three nodes', async () => {
    const labels = { name: 'raft' };
    const containers = [{ name: 'main', image: 'example.com/raft' }];
    const template = { metadata: { labels }, spec: { containers, terminationGracePeriodSeconds: 0 } };
    await create('/apis/apps/v1/namespaces/default/statefulsets', {
      metadata: { name: 'raft' },
      spec: { replicas: 3, selector: { matchLabels: labels }, template },
    });
    for (const node of ['cp1', 'cp2', 'cp3']) await place('default', 'raft', node);
    const countReady = async () => (await listPods(client, { namespace: 'default' })).filter(isServing).length;
    const counts = [];

    // Each replacement lands on the node that is drained next, and starts only when Ichor evicts nothing more.
    for (const [node, next] of [
      ['cp1', 'cp2'],
      ['cp2', 'cp3'],
      ['cp3', 'cp1'],
    ]) {
      const status = {};
      for (let step = ''; step !== 'reboot';) {
        const { kind, effect, mark } = await decideReboot(client, node, { status });
        Object.assign(status, mark, { drainTriedAt: undefined });
        step = effect?.kind ?? kind;
        if (step === 'update-status') continue;
        expect(['cordon', 'drain', 'wait', 'reboot']).toContain(step);
        if (step === 'drain') {
          await drainRound(client, node, effect);
          counts.push(`${node}: ${await countReady()}`);
        } else if (step === 'wait') await place('default', 'raft', next);
      }
    }

    expect(counts).toEqual(['cp1: 2', 'cp2: 2', 'cp2: 2', 'cp3: 2', 'cp3: 2', 'cp3: 2']);
    expect(await countReady()).toBe(3);
  });

  it('deletes only the pod that it is told to, despite a budget', async () => {
    await create('/apis/policy/v1/namespaces/default/poddisruptionbudgets', {
      metadata: { name: 'raft' },
      spec: { minAvailable: 3, selector: { matchLabels: { name: 'raft' } } },
    });
    await expect.poll(() => decideReboot(client, 'cp1'), PATIENT).toMatchObject({ kind: 'blocked' });
    await drainRound(client, 'cp1', { force: ['default/raft-1'] });

    const left = (await listPods(client, { namespace: 'default' })).filter(isServing);
    expect(left.map(({ metadata }) => metadata.name)).toEqual(['raft-0', 'raft-2']);
  });

  it('asks the API server about a budget, and leaves an unready pod to stop with its node', async () => {
    const labels = { name: 'cache' };
    const template = { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'example.com/cache' }] } };
    await create('/api/v1/namespaces', { metadata: { name: 'home' } });
    await create('/api/v1/nodes', { metadata: { name: 'w2' } });
    const selector = { matchLabels: labels };
    await create('/apis/apps/v1/namespaces/home/statefulsets', {
      metadata: { name: 'cache' },
      spec: { selector, template },
    });
    await create('/apis/policy/v1/namespaces/home/poddisruptionbudgets', {
      metadata: { name: 'cache' },
      spec: { maxUnavailable: 1, selector },
    });
    await place('home', 'cache', 'w2', { phase: 'Running', conditions: [{ type: 'Ready', status: 'False' }] });
    const readIn = async (ms) => (await readRebootWorkloads(client, 'w2', {}, { now: Date.now() + ms })).pods;

    await expect
      .poll(() => readIn(0), PATIENT)
      .toMatchObject([{ state: 'starting', refusal: { isByBudget: true, text: 'PodDisruptionBudget cache' } }]);
    expect(await readIn(600_000)).toMatchObject([{ state: 'down', budget: undefined, refusal: undefined }]);
    await patch('/api/v1/namespaces/home/pods/cache-0/status', { status: READY });
    await expect.poll(() => readIn(0), PATIENT).toMatchObject([{ state: 'ready', refusal: undefined }]);
  });

  it('finds the pod that could not come back, and follows an evicted workload until it is ready', async () => {
    await place('refused', 'legacy', 'w1');
    await place('quiet', 'app-9', 'w1');
    await patch('/api/v1/namespaces/refused', { metadata: { labels: { [ENFORCE]: 'restricted' } } });
    const owner = 'quiet/Deployment/app-9';
    const read = () =>
      readRebootWorkloads(client, 'w1', { takenDown: [{ owner }], drainStartedAt: '2000-01-01' }, { now: Date.now() });
    await expect.poll(read, PATIENT).toMatchObject({
      down: [],
      pods: [
        { owner, state: 'ready', cannotReturn: undefined },
        { cannotReturn: { kind: 'admission', text: expect.stringContaining('PodSecurity') } },
      ],
    });

    const evicted = await drainRound(client, 'w1', { spare: [(await read()).pods[1].pod] });
    expect(evicted).toMatchObject([{ namespace: 'quiet' }]);
    expect(await read()).toMatchObject({ down: [{ owner, state: 'starting' }] });
    const unschedulable = { conditions: [{ type: 'PodScheduled', status: 'False' }] };
    await place('quiet', 'app-9', undefined, unschedulable);
    expect((await read()).down).toMatchObject([{ state: 'unplaced' }]);
    await place('quiet', 'app-9', 'cp3');
    expect((await read()).down).toEqual([]);
  });

  it('reads a CephCluster through the loss and return of an OSD', async () => {
    const log = { isHealthy: false, stops: 0, mostOut: 0 };
    const rook = cephOperator(log, { recoveryMs: 0, firstRecoveryMs: 0, reportMs: 0 });
    const faults = async () => {
      await rook(client);
      return (await readStorageHealth(client))[0].faults.map(({ name, count }) => `${name} ${count}`);
    };
    for (const id of [0, 1, 2]) await place('rook-ceph', `rook-ceph-osd-${id}`, `cp${id + 1}`);
    await expect.poll(faults, PATIENT).toEqual([]);

    await drainRound(client, 'cp1');
    expect(await faults()).toEqual(['rook-ceph/OSD_DOWN 1', 'rook-ceph/PG_DEGRADED 33']);
    await place('rook-ceph', 'rook-ceph-osd-0', 'cp1');
    expect(await faults()).toEqual([]);
    expect(log).toEqual({ isHealthy: true, stops: 1, mostOut: 1 });
  });
});
