import { BlockList, isIP } from 'node:net';
import { type Caller, nodeOfUser } from '../../rotation/clients/model.ts';
import type { NetworkNode } from '../reach/network.ts';

/** Matches the user agents of Talos and the kubelet. */
const NODE_AGENT = /^(kubelet|Talos|machined)[./]/;

/**
 * Returns a predicate for requests that use a node's identity from an address that is not that node's. A deleted Node
 * has no known address, so its requests are judged by user agent alone. An autoscaler leaves many such requests in the
 * log.
 */
export function usedElsewhere(
  nodes: readonly Pick<NetworkNode, 'name' | 'address' | 'otherAddresses' | 'role'>[],
): (caller: Pick<Caller, 'user' | 'agent' | 'address'>) => boolean {
  const addresses = new Map(
    nodes.map(({ name, address, otherAddresses = [], role }) => {
      // A control plane reaches its own API server through KubePrism.
      const own = [address, ...otherAddresses, ...(role === 'controlplane' ? ['127.0.0.1', '::1'] : [])];
      return [name, own.filter((each) => isIP(each) !== 0)];
    }),
  );
  return ({ user, agent, address }) => {
    const node = nodeOfUser(user);
    if (node === undefined || isIP(address) === 0) return false;
    const own = addresses.get(node);
    if (own === undefined) return !NODE_AGENT.test(agent);
    return !own.includes(address) && !(isIP(address) === 6 && isListed(own, address));
  };
}

/** Whether an IPv6 address is in the list, in any spelling or as a mapped IPv4 address. */
function isListed(addresses: readonly string[], ipv6: string): boolean {
  const list = new BlockList();
  for (const each of addresses) list.addAddress(each, isIP(each) === 4 ? 'ipv4' : 'ipv6');
  return list.check(ipv6, 'ipv6');
}
