import { splitAddress } from '../../../pkg/net/index.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { isHostOf } from '../observe/machine.ts';
import type { NetworkNode } from '../reach/network.ts';

const LOOPBACK = /^(localhost|127(\.\d+){3}|::1)$/;

/**
 * Whether a URL names a control plane or its virtual IP with the API server's port, or a node's loopback address.
 * Another port may belong to a web server that has its own copy of the JWKS.
 */
export function leadsToApiServer(
  url: string,
  observed: readonly MachineObservation[],
  listed: readonly Pick<NetworkNode, 'name' | 'otherAddresses'>[],
): boolean {
  const { host, port } = splitAddress(URL.parse(url)?.host ?? '', 443);
  const planes = observed.filter(({ role }) => role === 'controlplane');
  const known = planes.flatMap(({ talos }) => (talos.known ? talos.value : []));
  const isOwnHost =
    known.some(({ virtualIp }) => virtualIp?.configured.includes(host)) ||
    planes.some((plane) => isHostOf({ ...listed.find(({ name }) => name === plane.name), ...plane }, host));
  return LOOPBACK.test(host) || (isOwnHost && known.some(({ apiServerPort }) => apiServerPort === port));
}
