import { isIP } from 'node:net';
import { type fromKubeconfig, isKubeError, type KubeClient, type KubeClientOptions } from '../../../pkg/kube/index.ts';
import type { readApiServerPort } from '../../../pkg/machineconfig/index.ts';
import { joinAddress, splitAddress } from '../../../pkg/net/index.ts';
import type { ClusterAccess } from '../../store/index.ts';
import type { Ports } from '../ports.ts';
import { KubeServer } from './kube-server.ts';
import { isEndpoint, keyOf, type MachineRef, type Network } from './network.ts';
import { SKIP_FILTERED_MS } from './routed-connections.ts';
import { isSilence } from './silence.ts';
import type { TalosClients } from './talos-clients.ts';

/** Parsers for the data that nodes return. */
export interface Readers {
  readonly kubeconfig: typeof fromKubeconfig;
  /** Reads the kube-apiserver port from a machine config. */
  readonly apiServerPort: typeof readApiServerPort;
}

/** A Kubernetes API address, and the name to verify if that is not its host. */
export type KubeAddress = NonNullable<ClusterAccess['kubeconfigServer']>;

/** A name that every API server's certificate has, unlike the address of a tunnel or of a Talos endpoint. */
const SERVICE_NAME = 'kubernetes';

/** The address that the user gave for the Kubernetes API. */
export function userEndpoint({ kubernetesEndpoint, kubeconfigServer }: ClusterAccess): KubeAddress | undefined {
  if (kubernetesEndpoint === undefined) return kubeconfigServer;
  const { host } = splitAddress(URL.parse(kubernetesEndpoint)?.host ?? '', 443);
  // Keep a DNS name as the TLS server name, because a load balancer may route by it.
  return { server: kubernetesEndpoint, serverName: isIP(host) === 0 ? undefined : SERVICE_NAME };
}

/** The timeout for opening a port-forward. It is long enough to try several API servers. */
const TUNNEL_CONNECT_MS = 20_000;

type Work<T> = (client: KubeClient) => Promise<T>;

/** Runs work against one Kubernetes API address. */
type Way = <T>(work: Work<T>) => Promise<T>;

const READY = { method: 'GET', path: '/readyz', reply: 'text', doing: 'reach the API server' } as const;

interface Dependencies extends Pick<Ports, 'connections' | 'clock'> {
  readonly network: Network;
  readonly talos: TalosClients;
  readonly readers: Readers;
}

/** Kubernetes clients with kubeconfigs that the control planes issue: one per API server, and one for the user's endpoint. */
export class KubeClients {
  readonly #with: Dependencies;
  readonly #servers = new Map<string, KubeServer>();
  readonly #ports = new Map<string, number>();
  /** Whether the API has answered at an address that belongs to no node. */
  #hasFallback = false;

  constructor(dependencies: Dependencies) {
    this.#with = dependencies;
  }

  /** Runs `work` against the API server on this control plane. */
  async own<T>(machine: MachineRef, work: Work<T>): Promise<T> {
    try {
      return await this.#direct(machine, work);
    } catch (error) {
      const [only, ...others] = this.#with.network.controlPlanes();
      if (only?.name !== machine.name || others.length > 0 || !this.mayBeFirewalled(machine, error)) throw error;
      // Fall back to the user's endpoints. With only one control plane, they all lead to its API server.
      return this.#firstWay(await this.#fallbacks([machine]), work, error);
    }
  }

  /** Runs `work` against each of these API servers in turn, and then through the endpoints, until it succeeds. */
  async any<T>(ask: readonly MachineRef[], work: Work<T>): Promise<T> {
    const { network } = this.#with;
    await network.load();
    const direct = ask.map((machine) => this.#wayTo(machine));
    const none = new Error('no control plane is ready');
    const unheard = ask.filter((machine) => !this.#serverOf(machine).hasAnswered);
    if (unheard.length === 0)
      return firstSuccess(
        direct.map((way) => () => way(work)),
        none,
      );
    const fallbacks = await this.#fallbacks(ask);
    const isPreferred = this.#hasFallback || network.access.kubernetesEndpoint !== undefined;
    const goesFirst = isPreferred && unheard.length === ask.length;
    return this.#firstWay(goesFirst ? [...fallbacks, ...direct] : [...direct, ...fallbacks], work, none);
  }

  /** Runs `work` against the API server on this control plane, through a port-forward by any API server that answers. */
  tunnelled<T>(machine: MachineRef, work: Work<T>): Promise<T> {
    const tunnel: KubeClientOptions['tunnel'] = async (signal) => {
      const target = {
        namespace: 'kube-system',
        pod: `kube-apiserver-${machine.name}`,
        port: await this.#portOf(machine),
      };
      const rank = (each: MachineRef): number => (this.#serverOf(each).hasAnswered ? 0 : 1);
      const planes = this.#with.network.controlPlanes().toSorted((a, b) => rank(a) - rank(b));
      return this.any(planes, async (client) => {
        if (client.forwardPort === undefined) throw new Error('this client cannot forward ports');
        return client.forwardPort(target, signal);
      });
    };
    const route = { tunnel, connectDeadlineMs: TUNNEL_CONNECT_MS };
    return this.#server(`tunnel to ${keyOf(machine)}`).run(() => this.#open(machine, undefined, route), work);
  }

  /** Whether this failure may mean that there is no route, as opposed to a server that is down. */
  mayBeFirewalled(machine: MachineRef, error: unknown): boolean {
    return !this.#serverOf(machine).hasAnswered && isNoRoute(error);
  }

  listensOn(machine: MachineRef, port: number): void {
    if (this.#ports.get(keyOf(machine)) === port) return;
    this.#serverOf(machine).close();
    this.#ports.set(keyOf(machine), port);
  }

  forget(machine: MachineRef): void {
    this.#serverOf(machine).forget();
  }

  close(): void {
    for (const server of this.#servers.values()) server.close();
  }

  #serverOf(machine: MachineRef): KubeServer {
    const { via, address } = this.#with.talos.routeOf(machine);
    return this.#server(via === undefined ? address : machine.address);
  }

  #server(address: string): KubeServer {
    const key = `${address} ${this.#with.network.access.kubernetesProxy}`;
    return this.#servers.getOrInsertComputed(key, () => new KubeServer(this.#with.clock));
  }

  #wayTo(machine: MachineRef): Way {
    return (work) => this.#direct(machine, work);
  }

  #firstWay<T>(ways: readonly Way[], work: Work<T>, otherwise: unknown): Promise<T> {
    const read = (way: Way): Promise<unknown> => way((client) => client.request(READY));
    return firstSuccess(
      this.#attempts(ways, (way) => way(work), read),
      otherwise,
    );
  }

  /**
   * One attempt for each candidate, to be run in turn, because an attempt may write. After a silent candidate, all the
   * others are sent `read` at once, and the first to answer is next.
   */
  #attempts<C, T>(
    candidates: readonly C[],
    attempt: (candidate: C) => Promise<T>,
    read: (candidate: C) => Promise<unknown>,
  ): (() => Promise<T>)[] {
    const { clock } = this.#with;
    const left = [...candidates];
    let [wasSilent, hasRaced] = [false, false];
    return candidates.map(() => async () => {
      const races = wasSilent && !hasRaced && left.length > 1;
      hasRaced ||= races;
      const index = races ? await Promise.any(left.map((each, at) => read(each).then(() => at))).catch(() => 0) : 0;
      const startedAt = clock.monotonic();
      return attempt(left.splice(index, 1)[0] as C).catch((error: unknown) => {
        wasSilent = isSilence(error, clock.monotonic() - startedAt);
        throw error;
      });
    });
  }

  async #direct<T>(machine: MachineRef, work: Work<T>): Promise<T> {
    await this.#with.network.load();
    return this.#unlessFiltered(this.#serverOf(machine), () => this.#open(machine), work);
  }

  /** Skips an address that has only ever timed out while another address works, so that not every call waits for it. */
  async #unlessFiltered<T>(server: KubeServer, open: () => Promise<KubeClient>, work: Work<T>): Promise<T> {
    const { clock } = this.#with;
    const { timedOut } = server;
    const isFiltered = this.#hasFallback && !server.hasAnswered && timedOut !== undefined;
    if (isFiltered && clock.monotonic() - timedOut.at < SKIP_FILTERED_MS) throw timedOut.error;
    return server.run(open, work);
  }

  /**
   * The ways through fallback addresses. Only addresses from the user are dialled, never the server in a kubeconfig
   * that a node issues.
   */
  async #fallbacks(issuers: readonly MachineRef[]): Promise<Way[]> {
    const { network, talos } = this.#with;
    const covered = new Set([...issuers, ...network.nodes.values()].map(({ address }) => address));
    const ways = (await network.endpoints())
      .filter((address) => !covered.has(address))
      .map((address) => this.#wayTo({ name: address, address }));
    const given = userEndpoint(network.access);
    if (given !== undefined) {
      const read = (issuer: MachineRef): Promise<unknown> => talos.run(issuer, (client) => client.version());
      const openBy = (issuer: MachineRef): Promise<KubeClient> => this.#open(issuer, given);
      const open = (): Promise<KubeClient> => firstSuccess(this.#attempts(issuers, openBy, read), undefined);
      ways.unshift((work) => this.#unlessFiltered(this.#server(given.server), open, work));
    }
    return ways.map((way) => async (work) => {
      const result = await way(work);
      this.#hasFallback = true;
      return result;
    });
  }

  async #open(machine: MachineRef, given?: KubeAddress, route?: Partial<KubeClientOptions>): Promise<KubeClient> {
    const { talos, readers, connections, clock } = this.#with;
    const text = await talos.run(machine, (client) => client.kubeconfig());
    const { server, serverName } = given ?? (await this.#addressOf(machine));
    const options = await readers.kubeconfig(text.expose(), { server, where: `the kubeconfig of ${machine.name}` });
    return connections.kube({ ...options, ...route, serverName, clock });
  }

  async #addressOf(machine: MachineRef): Promise<KubeAddress> {
    const port = await this.#portOf(machine);
    const { host } = splitAddress(machine.address, port);
    const serverName = isEndpoint(machine, this.#with.network) ? SERVICE_NAME : undefined;
    return { server: `https://${joinAddress({ host, port })}`, serverName };
  }

  async #portOf(machine: MachineRef): Promise<number> {
    const known = this.#ports.get(keyOf(machine));
    if (known !== undefined) return known;
    const { config } = await this.#with.talos.run(machine, (client) => client.configuration('active'));
    const port = this.#with.readers.apiServerPort(config.expose(), `the configuration of ${machine.name}`);
    this.#ports.set(keyOf(machine), port);
    return port;
  }
}

/** Whether no API server of this cluster received the request. */
export function isNoRoute(error: unknown): boolean {
  if (!isKubeError(error, 'unreachable', 'timeout', 'untrusted-server', 'unexpected-reply')) return false;
  return error.status === undefined && error.outcome === 'not-done';
}

/**
 * Runs the attempts in order and returns the first result. If all fail, it throws the last error, but prefers an API
 * server's own error to a later "no route" error.
 */
export async function firstSuccess<T>(attempts: readonly (() => Promise<T>)[], otherwise: unknown): Promise<T> {
  let last = otherwise;
  for (const attempt of attempts) {
    try {
      return await attempt();
    } catch (error) {
      if (!isNoRoute(error) || !isKubeError(last) || isNoRoute(last)) last = error;
    }
  }
  throw last;
}
