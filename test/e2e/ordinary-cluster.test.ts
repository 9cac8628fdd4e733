import { expect, it } from 'vitest';
import { caOf } from '../../pkg/bundle/index.ts';
import type { ConfigMapObject } from '../../pkg/kube/index.ts';
import { sayOnStderr } from '../support/clock-lines.ts';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { firewall } from '../talos/firewall.ts';
import { KUBE_PROXY_PATCH } from '../talos/kube-proxy.ts';
import { BUSY_ATTEMPT_MS } from '../talos/traffic.ts';
import { waitFor } from '../talos/wait.ts';
import { CLIENT_PORTS, deployWorkloads } from '../talos/workloads.ts';
import { countInCluster, fetchOnWorker } from '../talos/workloads-clients.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { bundleIn, expectHealthy, expectNothingLeft, expectOldRefused, takeBefore } from './end-state.ts';
import { type ObservedRotation, observeRotation } from './observed-rotation.ts';

const NEEDS = {
  tools: ['machined', 'talosctl', 'kubectl', 'etcdctl', 'kube-proxy'],
  programs: ['nft', 'curl'],
  root: true,
  linux: true,
};

describeReal('a 3+1 cluster with pods, kube-proxy and a firewall', NEEDS, () => {
  it('rotates all four CAs without a certificate error in any pod', async () => {
    const patches = { controlPlane: [KUBE_PROXY_PATCH] };
    await using cluster = await talosCluster({ controlPlanes: 3, workers: 1, name: 'ordinary', patches });
    const kubectl = async (...args: string[]): Promise<string> => succeeded('kubectl', await cluster.kubectl(args));
    const workloads = await deployWorkloads(cluster);
    await using directory = await operatorDirectory(cluster);
    const before = await takeBefore(cluster);

    const { result: rotation, clients } = await countInCluster(cluster, () =>
      rotateBehindFirewall(cluster, directory.path),
    );
    sayOnStderr(`in-cluster clients: ${JSON.stringify(clients)}`);
    await directory.handBack();

    expect(rotation.exitCode, rotation.output.slice(-3_000)).toBe(0);
    expect(rotation.output.replace(/\s+/g, ' ')).toContain(
      'verified indirectly, from what the nodes report: apid of w1, trustd of cp1',
    );
    expect(rotation.traffic).toMatchObject({ failed: 0, failures: [], lostWrites: 0, allDown: { times: 0 } });
    // The benchmark's limit is 150 MB. Garbage collection may lag on a busy host, so this only catches a memory leak.
    expect(rotation.peakRssBytes).toBeLessThan(200e6);
    for (const client of Object.values(clients)) {
      expect(client).toMatchObject({ certificateErrors: 0, processes: 2, isWorking: true });
      expect(client.requests).toBeGreaterThan(500);
    }
    const restarts = rotation.audit.filter(({ effect }) => effect === 'restart-workload');
    expect(restarts[0]?.message).toContain('kube-system/DaemonSet/kube-proxy');
    expect(new Set(restarts.map(({ stage }) => stage))).toEqual(new Set(['Accepting']));

    // Create a Service, which works only if kube-proxy still watches the API after the rotation.
    const ports = ['--port=80', `--target-port=${CLIENT_PORTS.once}`];
    const address = await kubectl(
      '-n',
      workloads.namespace,
      'expose',
      'deployment/client-once',
      ...ports,
      '-o=jsonpath={.spec.clusterIP}',
    );
    await waitFor('the new Service', 120_000, async () =>
      (await fetchOnWorker(cluster, `http://${address}/stats`)).includes('"once"'),
    );
    expect(await workloads.pings('once')).toBe(true);

    const roots = await kubectl(
      'get',
      'configmaps',
      '-A',
      '--field-selector=metadata.name=kube-root-ca.crt',
      '-o=json',
    );
    const { items } = JSON.parse(roots) as { items: ConfigMapObject[] };
    const { pem } = caOf(await bundleIn(directory.path), 'kubernetes').certificate;
    expect(new Set(items.map(({ data }) => data?.['ca.crt']))).toEqual(new Set([pem]));
    expect(
      await kubectl('get', 'validatingadmissionpolicies,validatingadmissionpolicybindings', '-o=name'),
    ).not.toContain('ichor');
    await expectEvents(cluster);
    expectNothingLeft(directory.path);
    await expectHealthy(cluster);
    await expectOldRefused(cluster, before, ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator']);
  }, 2_700_000);
});

async function rotateBehindFirewall(cluster: TalosCluster, directory: string): Promise<ObservedRotation> {
  await using _firewall = await firewall(cluster);
  let printed = 0;
  return await observeRotation({
    cluster,
    directory,
    args: ['--all', '--restart-workloads'],
    attemptMs: BUSY_ATTEMPT_MS,
    onOutput(text) {
      process.stderr.write(text.slice(printed));
      printed = text.length;
    },
  });
}

/** Checks that the rotation recorded Kubernetes events for each node and for the stages. */
async function expectEvents(cluster: TalosCluster): Promise<void> {
  const { stdout } = await cluster.kubectl(['get', 'events', '-n', 'default', '-o', 'json']);
  const { items } = JSON.parse(stdout) as {
    items: { involvedObject: { name: string }; action?: string; message: string }[];
  };
  const about = (name: string) => items.filter(({ involvedObject }) => involvedObject.name === name);
  const doneTo = (name: string) => [...new Set(about(name).flatMap(({ action }) => action ?? []))];

  for (const plane of ['cp1', 'cp2', 'cp3']) {
    expect(doneTo(plane)).toEqual(expect.arrayContaining(['ApplyConfig', 'Cordon', 'Reboot', 'Uncordon']));
  }
  expect(doneTo('w1')).toContain('ApplyConfig');
  expect(about('kube-system').map(({ message }) => message)).toEqual(
    expect.arrayContaining([expect.stringContaining('in Dropping')]),
  );
}
