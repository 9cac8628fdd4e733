import { expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import { talosCluster } from '../talos/cluster.ts';
import { KUBE_PROXY_PATCH } from '../talos/kube-proxy.ts';
import { waitFor } from '../talos/wait.ts';
import { deployWorkloads } from '../talos/workloads.ts';
import { countInCluster } from '../talos/workloads-clients.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { readAudit, startIchor } from './ichor-process.ts';

const NEEDS = { tools: ['machined', 'talosctl', 'kubectl', 'kube-proxy'], programs: ['curl'], root: true, linux: true };

const SERVER_TLS_BOOTSTRAP = 'apiVersion: v1alpha1\nkind: KubeletConfig\nconfig:\n  serverTLSBootstrap: true\n';

describeReal('the default restart policy on a 1+1 cluster with serverTLSBootstrap and no approver', NEEDS, () => {
  it("makes a Kubernetes CA rotation wait until the worker's CSR is approved, and leaves both clients working", async () => {
    const patches = { controlPlane: [KUBE_PROXY_PATCH], worker: [SERVER_TLS_BOOTSTRAP] };
    await using cluster = await talosCluster({ controlPlanes: 1, workers: 1, name: 'serving', patches });
    await deployWorkloads(cluster);
    await using directory = await operatorDirectory(cluster);
    const home = directory.path;

    const { result: output, clients } = await countInCluster(cluster, async () => {
      const ichor = startIchor(
        ['cluster', 'rotate-ca', '--dir', home, '--ca', 'kubernetes', '--settle', '20s', '--yes', '--follow'],
        { home, echo: true },
      );
      const requested = (): string | undefined => /w1: the kubelet .*; CSR (\S+) is pending/.exec(ichor.output())?.[1];
      await waitFor('Ichor to name the CSR', 600_000, () => requested() !== undefined || ichor.child.exitCode !== null);
      const applies = readAudit(home).filter(({ stage, effect }) => stage === 'Dropping' && effect === 'apply-config');
      expect(new Set(applies.map(({ machine }) => machine)), ichor.output()).toEqual(new Set(['w1']));
      await directory.handBack();
      succeeded('approve the CSR', await cluster.kubectl(['certificate', 'approve', requested() ?? '']));
      expect(await ichor.ended, ichor.output()).toBe(0);
      return ichor.output();
    });

    expect(clients.reload).toMatchObject({ certificateErrors: 0, isWorking: true });
    expect(clients.once).toMatchObject({ certificateErrors: 0, processes: 2, isWorking: true });
    expect(output).not.toContain('rollout restart');
  }, 1_200_000);
});
