import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { sayOnStderr } from '../support/clock-lines.ts';
import { describeReal } from '../support/real.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { lockThreeControlPlanes } from '../talos/teardown.ts';
import { BUSY_ATTEMPT_MS } from '../talos/traffic.ts';
import { deployWorkloads } from '../talos/workloads.ts';
import { countInCluster } from '../talos/workloads-clients.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { expectHealthy } from './end-state.ts';
import { startIchor } from './ichor-process.ts';
import { NINE_SECRETS, tryLeakedSecrets, workingSecrets } from './leak-check.ts';
import { observeRotation } from './observed-rotation.ts';

const SEVEN = 'talos,kubernetes,etcd,kubernetes-aggregator,talos-token,bootstrap-token,cluster-identity';
const KUBE_PROXY = 'cluster: {proxy: {disabled: false, extraArgs: {masquerade-all: "true"}}}';

describeReal('Ichor on a 3+1 cluster with Talos 1.13', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  const stack = new AsyncDisposableStack();
  let cluster: TalosCluster;
  let directory: OperatorDirectory;
  let leaked: string;

  const stillWorking = async () => workingSecrets(await tryLeakedSecrets(cluster, leaked));

  async function rotate(line) {
    const request = { cluster, directory: directory.path, command: 'rotate', attemptMs: BUSY_ATTEMPT_MS };
    const { result, clients } = await countInCluster(cluster, () =>
      observeRotation({ ...request, args: line.split(' ') }),
    );
    const { requests, failed, failures, lostWrites } = result.traffic;
    sayOnStderr(`${result.output}\n${JSON.stringify({ requests, failed, stages: result.stages, clients })}`);
    await directory.handBack();
    expect(result.exitCode).toBe(0);
    expect({ failures, lostWrites }).toEqual({ failures: [], lostWrites: 0 });
    expect(clients).toMatchObject({ once: { isWorking: true }, reload: { isWorking: true } });
    await expectHealthy(cluster);
    return { clients, restarts: result.audit.filter(({ effect }) => effect === 'restart-workload') };
  }

  beforeAll(async () => {
    stack.use(await lockThreeControlPlanes('rotating on Talos 1.13'));
    const options = { talos: '1.13', name: 'talos113', hidesState: true, patches: { controlPlane: [KUBE_PROXY] } };
    cluster = stack.use(await talosCluster({ controlPlanes: 3, workers: 1, ...options }));
    directory = stack.use(await operatorDirectory(cluster));
    await deployWorkloads(cluster);
    leaked = await readFile(cluster.secretsFile, 'utf8');
    expect((await cluster.talosctl(['version', '--short'])).stdout).toContain('v1.13.9');
    expect(await stillWorking()).toEqual([...NINE_SECRETS]);
  }, 3_600_000);

  afterAll(() => stack.disposeAsync());

  it('refuses to rotate the service-account and encryption keys, and lists the supported targets', async () => {
    const ichor = startIchor(['cluster', 'rotate', '--all', '--yes', '--dir', directory.path], {
      home: directory.path,
    });

    expect(await ichor.ended).toBe(4);
    expect(ichor.output()).toContain('upgrade to Talos 1.14');
    expect(ichor.output()).toContain(`--only ${SEVEN}`);
  });

  it('replaces the four CAs and the three join secrets without a failed request', async () => {
    const { clients, restarts } = await rotate(`--only ${SEVEN} --restart-workloads`);

    for (const client of Object.values(clients)) {
      expect(client).toMatchObject({ certificateErrors: 0, processes: 2 });
      expect(client.requests).toBeGreaterThan(500);
    }
    expect(restarts[0].message).toContain('kube-system/DaemonSet/kube-proxy');
    expect(new Set(restarts.map(({ stage }) => stage))).toEqual(new Set(['Accepting']));
    expect(await stillWorking()).toEqual(['etcd-encryption', 'service-account']);
  }, 3_000_000);

  it('swaps the service-account key after a leak', async () => {
    const before = await stillWorking();

    await rotate('--only service-account --compromised');

    expect(before).toContain('service-account');
    expect(await stillWorking()).toEqual(before.filter((name) => name !== 'service-account'));
  }, 1_800_000);
});
