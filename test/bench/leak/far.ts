import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { folderOf } from '../../support/folder.ts';
import { output } from '../../support/run.ts';
import type { TalosCluster } from '../../talos/cluster.ts';
import { addressOf, bridgeOf, namespaceName } from '../../talos/host/network.ts';
import { toolPath } from '../../tools/tools.ts';
import { type Link, openWorkstation, type Workstation } from './workstation.ts';

/** A machine number that no node has. */
const WORKSTATION = 190;

/** A workstation that reaches the cluster's network over this link. */
export function workstationFor({ name, machines }: TalosCluster, link: Link): Promise<Workstation> {
  const network = { cluster: name, index: Number(machines[0].address.split('.')[2]) };
  const place = {
    namespace: namespaceName(name, 'far'),
    bridge: bridgeOf(network),
    address: addressOf(network, WORKSTATION),
  };
  return openWorkstation(place, link);
}

/** The reference for a scan: `talosctl etcd snapshot` from the workstation. */
export async function timeSnapshot(
  { talosconfigFile, controlPlanes: [{ address }] }: TalosCluster,
  { network }: Workstation,
): Promise<{ readonly ms: number; readonly bytes: number }> {
  await using folder = await folderOf({});
  const file = join(folder.path, 'snapshot');
  const args = ['--talosconfig', talosconfigFile, '--endpoints', address, '--nodes', address, 'etcd', 'snapshot', file];
  const started = performance.now();
  await output('nsenter', [`--net=${network}`, toolPath('talosctl'), ...args], { timeoutMs: 600_000 });
  return { ms: performance.now() - started, bytes: (await stat(file)).size };
}
