import { type Clock, createSystemClock } from '../../../pkg/clock/index.ts';
import {
  createKubeClient,
  isKubeError,
  type KubeClient,
  type KubeClientOptions,
  type KubeRequest,
  type WatchEvent,
  type WatchRequest,
} from '../../../pkg/kube/index.ts';
import type { Certificate } from '../../../pkg/pki/index.ts';
import type { ClusterState } from '../store.ts';
import { type KubeconfigSource, type LoadedKubeconfig, loadKubeconfig } from './kubeconfig.ts';

export interface ManagementOptions extends KubeconfigSource, Pick<KubeClientOptions, 'onCall'> {
  /** Overrides the namespace of the context. */
  readonly namespace?: string | undefined;
}

/** The connection to the cluster that holds Ichor's resources. It survives a rotation of that cluster's own CA. */
export interface Management extends Disposable {
  /** Does not retry: see `withRetry`. */
  readonly client: KubeClient;
  readonly namespace: string;
  readonly context: string;
  /** If the bundle is the management cluster's own, trusts both its old and its new Kubernetes CA. */
  followRotation(key: string, state: ClusterState): void;
  /** Whether `followRotation` found the bundle to be the management cluster's own. */
  isOwnBundle(key: string): boolean;
}

/**
 * How often the credential files are read again. The kubelet replaces a pod's token and CA file while it runs, and the
 * hand-off replaces a kubeconfig.
 */
const RELOAD_MS = 60_000;

/** The timeout of an API call. It is short, because a connection to a node that lost power stays silent. */
const DEADLINE_MS = 10_000;

/** Loads the kubeconfig of the management cluster, and connects on the first call. Throws a KubeconfigError. */
export async function connectManagement(options: ManagementOptions): Promise<Management> {
  return new Connection(options, await loadKubeconfig(options));
}

/** Whether the server and the client disagree about a CA or a token. */
export function isTrustError(error: unknown): boolean {
  return isKubeError(error, 'untrusted-server', 'untrusted-client', 'unauthorized');
}

/** The Kubernetes CA of a bundle, with the old or the new one during a rotation. */
export function kubernetesCasOf({ bundle, previous, record }: ClusterState): Certificate[] {
  return [previous?.kubernetes, bundle.kubernetes, record?.targets.kubernetes].flatMap((ca) => ca?.certificate ?? []);
}

class Connection implements Management {
  readonly client: KubeClient;
  readonly namespace: string;
  readonly context: string;
  readonly #source: ManagementOptions;
  readonly #clock: Clock;
  readonly #learned = new Map<string, readonly Certificate[]>();
  #loaded: LoadedKubeconfig;
  /** A replaced client is not closed: its calls finish, and its idle connections time out. */
  #current: KubeClient;
  #reloadAt: number;
  #reloading: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: ManagementOptions, loaded: LoadedKubeconfig) {
    // The context is pinned, so that `kubectl config use-context` cannot redirect a running process.
    this.#source = { ...options, context: loaded.context };
    this.#clock = options.clock ?? createSystemClock();
    this.#loaded = loaded;
    this.#current = this.#open();
    this.#reloadAt = this.#clock.monotonic() + RELOAD_MS;
    this.namespace = options.namespace ?? loaded.namespace;
    this.context = loaded.context;
    this.client = {
      server: loaded.options.server,
      request: (request) => this.#request(request),
      watch: (request) => this.#watch(request),
      close: () => this[Symbol.dispose](),
    };
  }

  /**
   * Trusts the old and new Kubernetes CAs of a bundle if one of them is already trusted, and ignores any other bundle.
   * This grants nothing new: a bundle only parses if each CA comes with its private key, and whoever holds the key of a
   * trusted CA can already act as the API server.
   */
  followRotation(key: string, state: ClusterState): void {
    const cas = kubernetesCasOf(state);
    const before = this.#trust();
    if (!cas.some(({ fingerprint }) => before.has(fingerprint))) return;
    this.#learned.set(key, cas);
    if (this.#isClosed || [...this.#trust().keys()].join() === [...before.keys()].join()) return;
    this.#current = this.#open();
  }

  isOwnBundle(key: string): boolean {
    return this.#learned.has(key);
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#current.close();
  }

  async #request<T>(request: KubeRequest): Promise<T> {
    const client = await this.#upToDate();
    try {
      return await client.request<T>({ ...request, path: this.#loaded.prefix + request.path });
    } catch (error) {
      throw this.#noted(error);
    }
  }

  async *#watch<T>(request: WatchRequest): AsyncGenerator<WatchEvent<T>> {
    const client = await this.#upToDate();
    try {
      yield* client.watch<T>({ ...request, path: this.#loaded.prefix + request.path });
    } catch (error) {
      throw this.#noted(error);
    }
  }

  /** Makes the next call re-read the files and reconnect. Behind a load balancer it may then reach a healthy server. */
  #noted(error: unknown): unknown {
    if (isTrustError(error) || isKubeError(error, 'server-error', 'discovery', 'forbidden')) this.#reloadAt = 0;
    return error;
  }

  async #upToDate(): Promise<KubeClient> {
    if (this.#clock.monotonic() >= this.#reloadAt) {
      this.#reloadAt = this.#clock.monotonic() + RELOAD_MS;
      this.#reloading = this.#reload();
    }
    await this.#reloading;
    return this.#current;
  }

  async #reload(): Promise<void> {
    // A file may be unreadable while it is being replaced. The last good configuration then stays in use.
    const loaded = await loadKubeconfig(this.#source).catch(() => this.#loaded);
    if (this.#isClosed) return;
    this.#loaded = loaded;
    this.#current = this.#open();
  }

  #trust(): Map<string, Certificate> {
    const all = [this.#loaded.options.trust, ...this.#learned.values()].flat();
    return new Map(all.map((ca) => [ca.fingerprint, ca]));
  }

  #open(): KubeClient {
    return createKubeClient({
      ...this.#loaded.options,
      trust: [...this.#trust().values()],
      deadlineMs: DEADLINE_MS,
      maxConnections: 64,
      clock: this.#clock,
      onCall: this.#source.onCall,
    });
  }
}
