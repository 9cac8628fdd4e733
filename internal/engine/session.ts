import { fromKubeconfig, type KubeClient } from '../../pkg/kube/index.ts';
import { readApiServerPort } from '../../pkg/machineconfig/index.ts';
import type { Identity, TalosMachine } from '../../pkg/talos/index.ts';
import type { Connections, Ports } from './ports.ts';
import { KubeClients, type Readers } from './reach/kube-clients.ts';
import { type AccessStore, createNetwork, type MachineRef, type Network } from './reach/network.ts';
import { createRoutedConnections } from './reach/routed-connections.ts';
import { TalosClients } from './reach/talos-clients.ts';
import type { RestartRequests } from './workloads/requests.ts';

export type { MachineRef, Readers };

/**
 * The engine's open connections. Each node has one Talos client, which switches to another client certificate if it is
 * rejected. Each control plane also has one Kubernetes client, with a kubeconfig that the node itself issued.
 */
export interface Session {
  /**
   * Runs `work` with the first client certificate that the node accepts, in the order set by `use`. A node that is not
   * directly reachable is called through a control plane. `work` may be retried over another network path, but not
   * after it has sent a change.
   */
  talos<T>(machine: MachineRef, work: (client: TalosMachine) => Promise<T>): Promise<T>;
  /**
   * Runs `work` against the API server on this control plane; a rejected kubeconfig is fetched again, once. A server
   * that answered with Retry-After (429 under load, 503 while it starts or stops) is not asked before that time.
   */
  kube<T>(machine: MachineRef, work: (client: KubeClient) => Promise<T>): Promise<T>;
  /** Like `kube`, through a port-forward to the API server's pod. Needs the node's kubelet and any reachable API server. */
  tunnelledKube<T>(machine: MachineRef, work: (client: KubeClient) => Promise<T>): Promise<T>;
  /** Runs cluster-wide `work` on the first of these API servers that succeeds, or else through the user's endpoints. */
  anyKube<T>(ask: readonly MachineRef[], work: (client: KubeClient) => Promise<T>): Promise<T>;
  /** Whether this failure of `kube` may mean that there is no route: the API server has never answered this session. */
  mayBeFirewalled(machine: MachineRef, error: unknown): boolean;
  /** The control plane or endpoint that forwards calls to this machine; `undefined` on a direct route. */
  via(machine: MachineRef): string | undefined;
  /** Opens probes, and clients with other credentials, through the same addresses and proxies as the session. */
  readonly connections: Connections;
  readonly network: Network;
  /**
   * Sets the port of a node's API server from its current config, for all later calls. If no port has been set, `kube`
   * reads it from the node.
   */
  listensOn(machine: MachineRef, port: number): void;
  /** Starts an observation with the client certificates to try, in order. Each client switches at its next call. */
  use(identities: readonly Identity[]): void;
  /** Forgets everything about a machine, as after a reboot. */
  forget(machine: MachineRef): void;
  /** What blocked the eviction of each pod in the last drain, by `namespace/name`. */
  readonly drainHeld: Map<string, string>;
  readonly restarts: RestartRequests;
  readonly ownPod?: Connections['ownPod'];
  close(): void;
}

const READERS: Readers = { kubeconfig: fromKubeconfig, apiServerPort: readApiServerPort };

/** Creates a session. It opens no connection before the first call. */
export function createSession(
  ports: Pick<Ports, 'connections' | 'clock'> & { readonly store?: AccessStore },
  readers: Readers = READERS,
): Session {
  const network = createNetwork(ports.store);
  const talos = new TalosClients(ports, network);
  const connections = createRoutedConnections(ports, network, (machine) => talos.routeOf(machine));
  const kube = new KubeClients({ connections, clock: ports.clock, network, talos, readers });
  return {
    talos: (machine, work) => talos.run(machine, work),
    kube: (machine, work) => kube.own(machine, work),
    tunnelledKube: (machine, work) => kube.tunnelled(machine, work),
    anyKube: (ask, work) => kube.any(ask, work),
    mayBeFirewalled: (machine, error) => kube.mayBeFirewalled(machine, error),
    via: (machine) => talos.routeOf(machine).via,
    connections,
    network,
    listensOn: (machine, port) => kube.listensOn(machine, port),
    use(identities) {
      network.expire();
      talos.use(identities);
    },
    forget(machine) {
      kube.forget(machine);
      talos.disconnect(machine);
    },
    drainHeld: new Map(),
    restarts: new Map(),
    ownPod: ports.connections.ownPod,
    close() {
      talos.close();
      kube.close();
    },
  };
}
