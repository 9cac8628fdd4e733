import { isWithheldError } from '../../../pkg/talos/errors.ts';
import { type Identity, isTalosError, TalosError, type TalosMachine } from '../../../pkg/talos/index.ts';
import type { Ports } from '../ports.ts';
import { firstToAnswer } from './first-to-answer.ts';
import { createLimiter } from './limit.ts';
import { isEndpoint, keyOf, type MachineRef, type Network } from './network.ts';
import { defaultRoute, isSameRoute, type Route, routesTo } from './routes.ts';
import { createFirstContact, type FirstContact } from './silence.ts';

/** Workers that are connected at once. Control planes don't count, so they never queue behind workers. */
const MAX_WORKER_CONNECTIONS = 32;

/** The timeout for each network path that is tried while searching for one that reaches a node. */
const SEARCH_MS = 10_000;

/** How long a fallback network path to a node is used before its default path, if that ever worked, is tried again. */
const DETOUR_MS = 60_000;

type Work<T> = (client: TalosMachine) => Promise<T>;

/** A Talos client, and the network path over which it reaches its node. */
interface Link {
  readonly route: Route;
  readonly client: TalosMachine;
  readonly since: number;
  identity: Identity;
}

interface Entry {
  readonly machine: MachineRef;
  /** The node's default network path and proxy at the time that this entry was created. */
  readonly settings: string;
  readonly firstContact: FirstContact;
  link: Link;
  hasAnswered: boolean;
  defaultHasWorked: boolean;
  /**
   * Whether the network path is fixed until the next observation, because a call succeeded or sent a change over it.
   */
  isPinned: boolean;
  /** The current observation's search for another network path to the node. Resolves with the paths that it tried. */
  search: Promise<readonly Route[]> | undefined;
}

/**
 * Keeps one Talos client per node, over a network path that works. The path can switch only at the first call of an
 * observation, so a change to a node is sent over the path recorded for it, and is never repeated over another.
 */
export class TalosClients {
  readonly #ports: Pick<Ports, 'connections' | 'clock'>;
  readonly #network: Network;
  readonly #entries = new Map<string, Entry>();
  readonly #inTurn = createLimiter(MAX_WORKER_CONNECTIONS);
  readonly #closing = new AbortController();
  #identities: readonly Identity[] = [];
  #hasDetours = false;

  constructor(ports: Pick<Ports, 'connections' | 'clock'>, network: Network) {
    this.#ports = ports;
    this.#network = network;
  }

  /** Starts a new observation of the cluster, in which calls authenticate with these client certificates. */
  use(identities: readonly Identity[]): void {
    this.#identities = identities;
    for (const entry of this.#entries.values()) {
      entry.isPinned = false;
      entry.search = undefined;
      const usual = defaultRoute(entry.machine, this.#network);
      const isDue = entry.defaultHasWorked && this.#ports.clock.monotonic() - entry.link.since >= DETOUR_MS;
      if (isDue) this.#move(entry, usual);
    }
  }

  routeOf(machine: MachineRef): Route {
    return this.#entries.get(keyOf(machine))?.link.route ?? defaultRoute(machine, this.#network);
  }

  async run<T>(machine: MachineRef, work: Work<T>): Promise<T> {
    await this.#network.load();
    const { nodes } = this.#network;
    if (nodes.size <= MAX_WORKER_CONNECTIONS || nodes.get(machine.name)?.role === 'controlplane') {
      return this.#call(machine, work);
    }
    return this.#inTurn(() => this.#call(machine, work).finally(() => this.disconnect(machine)));
  }

  disconnect(machine: MachineRef): void {
    this.#entries.get(keyOf(machine))?.link.client.reconnect();
  }

  close(): void {
    this.#closing.abort();
    for (const { link } of this.#entries.values()) link.client.close();
  }

  #entryOf(machine: MachineRef): Entry {
    const route = defaultRoute(machine, this.#network);
    const settings = `${route.address} ${this.#network.access.talosProxy}`;
    const known = this.#entries.get(keyOf(machine));
    if (known?.settings === settings) return known;
    known?.link.client.close();
    const entry: Entry = {
      ...{ machine: { name: machine.name, address: machine.address }, settings, link: this.#link(machine, route) },
      ...{ hasAnswered: false, defaultHasWorked: false, isPinned: false, search: undefined },
      firstContact: createFirstContact(this.#ports.clock),
    };
    this.#entries.set(keyOf(machine), entry);
    return entry;
  }

  #link({ name }: MachineRef, route: Route): Link {
    const [identity] = this.#identities;
    if (identity === undefined) throw new Error('the session was given no identity');
    const client = this.#ports.connections.talos({
      name,
      ...route,
      proxy: this.#network.access.talosProxy,
      proxySource: this.#network.access.talosProxySource,
      ...identity,
    });
    if (this.#closing.signal.aborted) client.close();
    return { route, client, identity, since: this.#ports.clock.monotonic() };
  }

  #move(entry: Entry, route: Route): void {
    if (entry.isPinned || isSameRoute(entry.link.route, route)) return;
    entry.link.client.reconnect();
    entry.link = this.#link(entry.machine, route);
  }

  #call<T>(machine: MachineRef, work: Work<T>): Promise<T> {
    const entry = this.#entryOf(machine);
    return entry.hasAnswered ? this.#route(entry, work) : entry.firstContact(() => this.#route(entry, work));
  }

  async #route<T>(entry: Entry, work: Work<T>): Promise<T> {
    if (isEndpoint(entry.machine, this.#network)) return this.#attempt(entry, work);
    // If another node needed a fallback path, this one is probably firewalled too. Search now to avoid a timeout.
    if (this.#hasDetours && !entry.hasAnswered) await this.#search(entry);
    const { link } = entry;
    try {
      return await this.#attempt(entry, work);
    } catch (error) {
      if (!isRouteFailure(error, link.route, entry) || (entry.isPinned && entry.link === link)) throw error;
      const tried = await this.#search(entry, link.route);
      if (entry.link === link) throw withRoutes(error, tried);
      return this.#attempt(entry, work);
    }
  }

  async #attempt<T>(entry: Entry, work: Work<T>): Promise<T> {
    const { link } = entry;
    const pin = (): void => {
      if (entry.link !== link) throw routeChanged(entry.machine);
      entry.isPinned = true;
    };
    const result = await this.#authenticated(link, (client) => work(beforeChanges(client, pin)));
    entry.isPinned = true;
    entry.hasAnswered = true;
    entry.defaultHasWorked ||= isSameRoute(link.route, defaultRoute(entry.machine, this.#network));
    this.#hasDetours ||= !entry.defaultHasWorked;
    return result;
  }

  /** Runs `work` with the first client certificate that the node accepts. */
  async #authenticated<T>(link: Link, work: Work<T>): Promise<T> {
    const [first] = this.#identities;
    // Replace an identity that is no longer offered, because it was renewed or its CA is gone.
    if (first !== undefined && !this.#identities.includes(link.identity)) swap(link, first);
    const others = this.#identities.filter((identity) => identity !== link.identity);
    for (;;) {
      try {
        return await work(link.client);
      } catch (error) {
        const next = isTalosError(error, 'untrusted-client') || isWithheldError(error) ? others.shift() : undefined;
        if (isTalosError(error, 'unreachable', 'timeout', 'interrupted')) link.client.reconnect();
        if (next === undefined) throw error;
        swap(link, next);
      }
    }
  }

  #search(entry: Entry, failed?: Route): Promise<readonly Route[]> {
    entry.search ??= this.#findRoute(entry, failed);
    return entry.search;
  }

  async #findRoute(entry: Entry, failed: Route | undefined): Promise<readonly Route[]> {
    const all = await routesTo(entry.machine, this.#network, (plane) => this.routeOf(plane));
    const routes = all.filter((route) => failed === undefined || !isSameRoute(route, failed));
    const found = await firstToAnswer(routes, this.#ports.clock, async (route, over) => {
      const link = this.#link(entry.machine, route);
      const options = { deadlineMs: SEARCH_MS, signal: AbortSignal.any([over, this.#closing.signal]) };
      await this.#authenticated(link, (client) => client.version(options)).finally(() => link.client.close());
    });
    if (found !== undefined) this.#move(entry, found);
    return found === undefined ? routes : [];
  }
}

/** Whether a call that failed with this error could succeed over another network path to the node. */
function isRouteFailure(error: unknown, route: Route, { hasAnswered }: Entry): error is TalosError {
  if (isTalosError(error, 'unreachable')) return true;
  // Seen from here, a private address can belong to some other machine.
  if (isTalosError(error, 'untrusted-server', 'maintenance') && !hasAnswered) return true;
  const ofProxy = ['timeout', 'interrupted', 'untrusted-server', 'untrusted-client', 'maintenance'] as const;
  return route.via !== undefined && isTalosError(error, ...ofProxy);
}

function withRoutes(error: TalosError, tried: readonly Route[]): TalosError {
  if (tried.length === 0) return error;
  const { kind, machine, call, outcome } = error;
  const routes = tried.map(({ via, address }) => (via === undefined ? `at ${address}` : `through ${via}`));
  const detail = `${error.detail}; also tried ${routes.join(', ')}`;
  return new TalosError({ kind, machine, call, outcome, detail, cause: error });
}

function routeChanged({ name }: MachineRef): TalosError {
  const detail = 'the route to the node changed; nothing was sent';
  return new TalosError({ kind: 'conflict', machine: name, call: 'Change', outcome: 'not-done', detail });
}

/** The client, with `hook` called before each call that must not be repeated. */
function beforeChanges(client: TalosMachine, hook: () => void): TalosMachine {
  const hooked =
    <Args extends unknown[], T>(call: (...args: Args) => Promise<T>) =>
    (...args: Args): Promise<T> => {
      hook();
      return call(...args);
    };
  const { apply, reboot, restartService, restartApid, stopContainer } = client;
  return {
    ...client,
    apply: hooked(apply),
    reboot: hooked(reboot),
    restartService: hooked(restartService),
    restartApid: hooked(restartApid),
    stopContainer: hooked(stopContainer),
  };
}

function swap(link: Link, identity: Identity): void {
  link.client.use(identity);
  link.identity = identity;
}
