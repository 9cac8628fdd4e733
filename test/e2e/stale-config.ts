import { join } from 'node:path';
import { folderOf } from '../support/folder.ts';
import { succeeded } from '../talos/clients.ts';
import type { TalosCluster } from '../talos/cluster.ts';
import { waitFor } from '../talos/wait.ts';

const LEADER = '-n kube-system get lease kube-controller-manager -o jsonpath={.spec.holderIdentity}'.split(' ');

/** A node's config and a kubeconfig, both from before a rotation of the Kubernetes CA. */
export interface StaleFiles {
  readonly config: string;
  readonly kubeconfig: string;
}

/**
 * Applies an old config to a node of a cluster with one control plane. On the control plane, waits until the old
 * config's controller manager leads. A repair before that needs a reboot; see docs/development/known-limits.md.
 */
export async function applyStaleConfig(cluster: TalosCluster, name: string, stale: StaleFiles): Promise<void> {
  await using files = await folderOf({ ...stale });
  const leader = async (...args: string[]): Promise<string> =>
    succeeded('get the leader', await cluster.kubectl([...args, ...LEADER]));
  const isControlPlane = cluster.controlPlanes.some((plane) => plane.name === name);
  const before = isControlPlane ? await leader() : undefined;

  const apply = ['apply-config', '--mode', 'no-reboot', '--file', join(files.path, 'config')];
  succeeded('apply the old config', await cluster.talosctl(apply, { node: cluster.machine(name).address }));

  if (!isControlPlane) return;
  const hasNewLeader = async (): Promise<boolean> =>
    ![before, ''].includes(await leader('--kubeconfig', join(files.path, 'kubeconfig')));
  await waitFor('a controller manager with the old config to lead', 300_000, hasNewLeader, 1_000);
}
