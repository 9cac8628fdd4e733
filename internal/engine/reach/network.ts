import type { ClusterAccess } from '../../store/index.ts';
import type { EngineStore } from '../ports.ts';

/** Where a machine is. A talosconfig endpoint whose node is not known has its address as its name. */
export interface MachineRef {
  readonly name: string;
  /** Its address inside the cluster. */
  readonly address: string;
}

/** A node of the cluster. */
export interface NetworkNode extends MachineRef {
  readonly role: 'controlplane' | 'worker';
  /** Its other addresses: public ones, and those of the second IP family. */
  readonly otherAddresses?: readonly string[];
  /** `address` is not an InternalIP, so it could be a virtual or NAT address that leads to another node. */
  readonly mayBeShared?: boolean;
}

/** What a session knows about the routes to a cluster's nodes. */
export interface Network {
  /** The cluster's nodes by name. Empty until the Nodes have been listed. */
  nodes: ReadonlyMap<string, NetworkNode>;
  /** The Talos endpoints that the caller gave to override those in the store, if any. */
  givenEndpoints: readonly string[] | undefined;
  /** The addresses and proxies that the user configured, as of the last `load`. */
  access: ClusterAccess;
  endpoints(): Promise<readonly string[]>;
  controlPlanes(): readonly NetworkNode[];
  /** Reads `access` from the store, once after each `expire`. */
  load(): Promise<void>;
  expire(): void;
}

/** The part of a store that says how to reach the cluster. */
export type AccessStore = Pick<EngineStore, 'endpoints' | 'access'>;

/** Creates the network state. It reads the store only on demand. */
export function createNetwork(store: AccessStore | undefined): Network {
  let loading: Promise<void> | undefined;
  async function read(): Promise<void> {
    network.access = (await store?.access?.()) ?? {};
  }
  const network: Network = {
    nodes: new Map(),
    givenEndpoints: undefined,
    access: {},
    endpoints: async () => network.givenEndpoints ?? (await store?.endpoints()) ?? [],
    controlPlanes: () => [...network.nodes.values()].filter(({ role }) => role === 'controlplane'),
    load() {
      loading ??= read();
      return loading;
    },
    expire() {
      loading = undefined;
    },
  };
  return network;
}

/** Whether this is a bare endpoint, which may be a load balancer, and not a named node. */
export function isEndpoint({ name, address }: MachineRef, { nodes }: Pick<Network, 'nodes'>): boolean {
  return name === address && !nodes.has(name);
}

/** The address that the user set for a node. */
export function explicitAddress({ nodeAddresses = {} }: ClusterAccess, name: string): string | undefined {
  return Object.hasOwn(nodeAddresses, name) ? nodeAddresses[name] : undefined;
}

/** A map key for one machine. */
export function keyOf({ name, address }: MachineRef): string {
  return `${name} ${address}`;
}
