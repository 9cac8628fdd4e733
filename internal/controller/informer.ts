import { KubeConfig, type KubernetesObject, ListWatch, Watch } from '@kubernetes/client-node';
import type { Resource } from '../../api/v1alpha1/resources/index.ts';
import type { Clock } from '../../pkg/clock/index.ts';
import { isKubeError, type KubeClient, listAll } from '../../pkg/kube/index.ts';
import { collectionPath, type ObjectName, type ObjectType } from '../store/kubernetes/index.ts';
import type { Logger } from '../telemetry/index.ts';
import { howToApplyCrds } from './crds/install.ts';
import { keyOf, pause } from './queue.ts';

/** A local copy of all objects of one type. It may lag, so every write based on it carries a resource version. */
export interface Informer<T> {
  get(name: ObjectName): T | undefined;
  list(): readonly T[];
  /** The objects whose `spec.clusterRef` names this cluster. */
  ofCluster(cluster: ObjectName): readonly T[];
  /** Called for every add, update and delete. */
  onChange(listener: (object: T) => void): void;
  /** Resolves after the first complete list. */
  readonly synced: Promise<void>;
}

export interface InformerOptions {
  readonly client: KubeClient;
  /** All namespaces if absent. */
  readonly namespaces?: readonly string[] | undefined;
  readonly clock: Clock;
  readonly log: Logger;
  readonly signal: AbortSignal;
}

/** The server ends each watch after this time, so a longer silence means that the connection is dead. */
const WATCH_SECONDS = 30;

/** The cluster that an object belongs to. A TalosCluster belongs to itself. */
export function clusterOf({ metadata, spec }: Resource): ObjectName {
  const { clusterRef } = spec as { clusterRef?: { name: string } };
  return { namespace: metadata.namespace, name: clusterRef?.name ?? metadata.name };
}

/** Starts an informer. It watches each of `namespaces` separately, so that it needs no RBAC permission outside them. */
export function startInformer<T extends Resource>(type: ObjectType, options: InformerOptions): Informer<T> {
  if (options.namespaces === undefined) return startIn(undefined, type, options);
  const informers = new Map([...new Set(options.namespaces)].map((each) => [each, startIn<T>(each, type, options)]));
  const all = [...informers.values()];
  return {
    get: (name) => informers.get(name.namespace)?.get(name),
    list: () => all.flatMap((each) => each.list()),
    ofCluster: (cluster) => informers.get(cluster.namespace)?.ofCluster(cluster) ?? [],
    onChange(listener) {
      for (const each of all) each.onChange(listener);
    },
    synced: Promise.all(all.map(({ synced }) => synced)).then(() => undefined),
  };
}

/** Starts client-node's informer and supervises it: left alone, it stops for good after one failed reconnect. */
function startIn<T extends Resource>(
  namespace: string | undefined,
  type: ObjectType,
  options: InformerOptions,
): Informer<T> {
  const { client, clock, log, signal } = options;
  const path = collectionPath(type, namespace);
  const synced = Promise.withResolvers<void>();
  const byCluster = new Map<string, Map<string, T>>();
  let hasListed = false;
  const list = async () => {
    const listed = await listAll<T & KubernetesObject>(client, { path, doing: `list ${type.plural}`, signal });
    hasListed = true;
    return { metadata: { resourceVersion: listed.resourceVersion }, items: listed.items.map(trimmed) };
  };
  const watch = new ManagedWatch(options, synced.resolve);
  const cache = new ListWatch(path, watch, list, false, undefined, undefined, {
    delayFn: () => pause(clock, 250, signal),
  });

  function index(object: T): void {
    const key = keyOf(clusterOf(object));
    byCluster.set(key, (byCluster.get(key) ?? new Map<string, T>()).set(object.metadata.name, object));
  }
  cache.on('add', index);
  cache.on('update', index);
  cache.on('delete', (object) => {
    const key = keyOf(clusterOf(object));
    byCluster.get(key)?.delete(object.metadata.name);
    if (byCluster.get(key)?.size === 0) byCluster.delete(key);
  });
  let wasMissing = false;
  cache.on('error', (error) => {
    if (signal.aborted) return;
    // After a first list, a 404 more likely comes from an API server that has just restarted.
    const isMissing = !hasListed && isKubeError(error, 'discovery') && error.status === 404;
    if (!isMissing) log.warn('cannot list resources; retrying', { kind: type.kind, error: String(error) });
    else if (!wasMissing) log.warn(`waiting for the ${type.kind} CRD, which is not installed. ${howToApplyCrds()}`);
    wasMissing = isMissing;
    void pause(clock, 1_000 + Math.random() * 2_000, signal).then(() => (signal.aborted ? undefined : cache.start()));
  });
  signal.addEventListener('abort', () => void cache.stop(), { once: true });
  void cache.start();

  const get = ({ name, namespace }: ObjectName): T | undefined => cache.get(name, namespace);
  return {
    get,
    list: () => cache.list(),
    // After a new list, an object that was recreated for another cluster arrives as an update, with no delete.
    ofCluster: (cluster) =>
      [...(byCluster.get(keyOf(cluster))?.values() ?? [])].filter(
        ({ metadata }) => get(metadata)?.metadata.uid === metadata.uid,
      ),
    onChange: (listener) => cache.on('change', listener),
    synced: synced.promise,
  };
}

/** A watch that uses the management connection, because that follows CA rotations and detects unresponsive servers. */
class ManagedWatch extends Watch {
  readonly #options: InformerOptions;
  readonly #onStart: () => void;

  constructor(options: InformerOptions, onStart: () => void) {
    super(new KubeConfig());
    this.#options = options;
    this.#onStart = onStart;
  }

  override async watch(...[path, query, onEvent, done]: Parameters<Watch['watch']>): Promise<AbortController> {
    const { client, clock, log, signal } = this.#options;
    const stop = new AbortController();
    if (signal.aborted) return stop;
    this.#onStart();
    const events = client.watch<KubernetesObject>({
      path,
      query: { timeoutSeconds: WATCH_SECONDS },
      resourceVersion: String(query.resourceVersion),
      idleMs: (WATCH_SECONDS + 5) * 1_000,
      doing: `watch ${path}`,
      signal: stop.signal,
    });
    const follow = async (): Promise<unknown> => {
      try {
        for await (const { type, object } of events) onEvent(type, trimmed(object));
        return null;
      } catch (error) {
        log.warn('watch interrupted', { error: String(error) });
        await pause(clock, 1_000, signal);
        // Report 410 Gone, so that the informer lists all objects again instead of resuming its watch. After an etcd
        // restore, the server would never reach the informer's last resource version.
        return { statusCode: 410 };
      }
    };
    void follow().then(done);
    return stop;
  }
}

/** Managed fields are about half of an object, and nothing here reads them. */
function trimmed<T extends KubernetesObject>(object: T): T {
  delete object.metadata?.managedFields;
  return object;
}
