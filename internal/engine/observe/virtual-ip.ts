import type { VirtualIp } from '../../../pkg/machineconfig/virtual-ip.ts';
import { ADDRESS_STATUS, type TalosMachine } from '../../../pkg/talos/index.ts';
import type { VirtualIpReading } from '../../rotation/observation.ts';
import { readStaticPodStatus } from './api-server.ts';
import { orAbsent } from './saved-config.ts';

const DEADLINE_MS = 10_000;

/** Which of the virtual IPs in its config a control plane holds. */
export async function readVirtualIp(
  client: TalosMachine,
  node: string,
  virtualIps: readonly VirtualIp[],
): Promise<VirtualIpReading> {
  const configured = virtualIps.map(({ address }) => address);
  const held = await readHeld(client, configured);
  const isPinned = held.length > 0 && (await readStaticPodStatus(client, node)) === undefined;
  return { configured, held, isPinned, usesCloudApi: virtualIps.some((each) => each.usesCloudApi) };
}

/** Those of the addresses that are on one of the node's links. */
export async function readHeld(client: TalosMachine, addresses: readonly string[]): Promise<string[]> {
  const statuses = await orAbsent(['unsupported'], client.list(ADDRESS_STATUS, { deadlineMs: DEADLINE_MS }));
  return addresses.filter((address) => statuses?.some(({ metadata }) => metadata.id.split('/').at(-2) === address));
}
