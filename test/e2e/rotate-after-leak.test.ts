import { statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { caOf } from '../../pkg/bundle/index.ts';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { joinWorker } from '../talos/join-worker.ts';
import { KUBE_PROXY_PATCH } from '../talos/kube-proxy.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { lockThreeControlPlanes } from '../talos/teardown.ts';
import { BUSY_ATTEMPT_MS, startTraffic } from '../talos/traffic.ts';
import { waitFor } from '../talos/wait.ts';
import { CLIENT_PORTS, createSecrets, deployWorkloads, type Workloads } from '../talos/workloads.ts';
import { countInCluster, fetchOnWorker } from '../talos/workloads-clients.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { bundleIn, expectHealthy } from './end-state.ts';
import { readAudit, startIchor, untilAudit } from './ichor-process.ts';
import { credentialsIn } from './kubeconfig-credentials.ts';
import { leak } from './leak.ts';
import { followKubeconfig } from './observed-rotation.ts';

/** The audit entries at which the test kills Ichor. The second kill interrupts a config apply. */
const KILLS = [
  { stage: 'Pending', effect: 'write-join-record', phase: 'after' },
  { stage: 'Accepting', effect: 'apply-config', phase: 'before', machine: 'w1' },
  { stage: 'AwaitingCredentials', effect: 'enter-stage', phase: 'before' },
  { stage: 'Issuing', effect: 'apply-config', phase: 'after', machine: 'w1' },
  { stage: 'Rewriting', effect: 'rewrite-objects', phase: 'after' },
  { stage: 'Dropping', effect: 'cordon', phase: 'after' },
  { stage: 'Finalizing', effect: 'replace-bundle', phase: 'before' },
];

describeReal('ichor cluster rotate --all --compromised', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  const stack = new AsyncDisposableStack();
  let cluster: TalosCluster;
  let directory: OperatorDirectory;
  let workloads: Workloads;
  let leaked: Awaited<ReturnType<typeof leak>>;
  let backup: string;

  const kubectl = async (line: string) => succeeded(line, await cluster.kubectl(line.split(' ')));
  const list = async (what: string) => JSON.parse(await kubectl(`get ${what} -o=json`)).items;

  function start(line) {
    const ichor = startIchor([...line.split(' '), '--dir', directory.path], { home: directory.path, echo: true });
    stack.defer(() => ichor.kill9());
    return ichor;
  }

  async function run(line) {
    const ichor = start(line);
    expect(await ichor.ended, ichor.output()).toBe(0);
    return ichor.output();
  }

  async function rotateWithKills() {
    const line = 'cluster rotate --all --compromised --yes --follow';
    for (const kill of KILLS) {
      const seen = readAudit(directory.path).length;
      const ichor = start(line);
      await untilAudit(directory.path, ichor, seen, (entry) =>
        Object.keys(kill).every((key) => entry[key] === kill[key]),
      );
      ichor.kill9();
      expect(await ichor.ended, `${kill.stage}: ${ichor.output()}`).toBe(137);
    }
    return run(line);
  }

  beforeAll(async () => {
    const turn = await lockThreeControlPlanes('rotating after a leak');
    stack.defer(() => turn.release());
    const patches = { controlPlane: [KUBE_PROXY_PATCH] };
    cluster = stack.use(
      await talosCluster({ controlPlanes: 3, workers: 1, name: 'leak31', hidesState: true, patches }),
    );
    directory = stack.use(await operatorDirectory(cluster));
    workloads = await deployWorkloads(cluster);
    await createSecrets(cluster, 500);
    backup = /"name": "([^"]+)"/.exec(await run('etcd backup now -o json'))[1];
    leaked = await leak(cluster);
  });

  afterAll(() => stack.disposeAsync());

  it('survives a kill in every stage without a failed request or a certificate error', {
    timeout: 3_000_000,
  }, async () => {
    const kubeconfig = join(directory.path, 'kubeconfig');
    const credentials = credentialsIn(kubeconfig);
    await using traffic = startTraffic({
      servers: cluster.apiServers,
      credentials,
      timeoutMs: BUSY_ATTEMPT_MS,
      everyMs: 200,
    });
    const following = followKubeconfig(kubeconfig, traffic);

    const { result, clients } = await countInCluster(cluster, rotateWithKills).finally(() => clearInterval(following));

    const { requests, retried, failed, failures, lostWrites } = await traffic.stop();
    await directory.handBack();
    process.stderr.write(`${result}\n${JSON.stringify({ requests, retried, failed, lostWrites, clients })}\n`);
    expect({ failed, failures, lostWrites }).toEqual({ failed: 0, failures: [], lostWrites: 0 });
    // Each in-cluster client is restarted twice, so three of its processes are seen in turn.
    const unharmed = { certificateErrors: 0, isWorking: true, processes: 3 };
    expect(clients).toMatchObject({ once: unharmed, reload: unharmed });
    expect(cluster.machines.map((machine) => machine.boots())).toEqual([3, 3, 3, 1]);
  });

  it('leaves none of the nine old secrets working, and closes a connection that was open', async () => {
    await expectHealthy(cluster);
    await leaked.expectWorthless();
  });

  it('leaves no pod that trusts the old Kubernetes CA', async () => {
    expect((await workloads.client('once')).caFingerprints).toHaveLength(1);
    const roots = await list('configmaps -A --field-selector=metadata.name=kube-root-ca.crt');
    const { pem } = caOf(await bundleIn(directory.path), 'kubernetes').certificate;
    expect(new Set(roots.map(({ data }) => data['ca.crt']))).toEqual(new Set([pem]));
    expect(await kubectl('get validatingadmissionpolicies,validatingadmissionpolicybindings -o=name')).not.toContain(
      'ichor',
    );
  });

  it('restarts kube-proxy first, and leaves it serving a new Service', async () => {
    const first = readAudit(directory.path).find(({ effect }) => effect === 'restart-workload');
    expect(first).toMatchObject({ stage: 'Accepting', message: expect.stringContaining('DaemonSet/kube-proxy') });

    const expose = `expose deployment/client-once --port=80 --target-port=${CLIENT_PORTS.once}`;
    const address = await kubectl(`-n ${workloads.namespace} ${expose} -o=jsonpath={.spec.clusterIP}`);

    await waitFor('the new Service', 120_000, async () =>
      (await fetchOnWorker(cluster, `http://${address}/stats`)).includes('"once"'),
    );
    expect(await workloads.pings('once')).toBe(true);
  });

  it('records Kubernetes events for each node and for the stages', async () => {
    const events = await list('events -n default');
    const about = (name: string) => events.filter(({ involvedObject }) => involvedObject.name === name);
    const doneTo = (name: string) => about(name).map(({ action }) => action);

    for (const { name } of cluster.controlPlanes)
      expect(doneTo(name)).toEqual(expect.arrayContaining(['ApplyConfig', 'Cordon', 'Reboot', 'Uncordon']));
    expect(doneTo('w1')).toContain('ApplyConfig');
    expect(about('kube-system').map(({ message }) => message)).toContainEqual(expect.stringContaining('in Dropping'));
  });

  it('still decrypts a backup from before the rotation', async () => {
    const file = join(directory.path, 'before.db');

    await run(`etcd backup decrypt ${backup} --to ${file}`);

    expect(statSync(file).size).toBeGreaterThan(100_000);
  });

  it('lets a worker join with a config from the new bundle', async () => {
    await joinWorker(cluster, cluster.secretsFile);

    expect((await cluster.kubectl(['get', 'node', 'w2', '--no-headers'])).stdout).toMatch(/ Ready /);
  });
});
