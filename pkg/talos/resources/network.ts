import type { ResourceKind } from '../resource.ts';

/**
 * The resource type for a node's addresses. Read it with `list`: each ID is a link and an address, as in
 * `eth0/192.0.2.10/32`. The spec is not decoded.
 */
export const ADDRESS_STATUS: ResourceKind<undefined> = {
  type: 'AddressStatuses.net.talos.dev',
  namespace: 'network',
  decode: () => undefined,
};
