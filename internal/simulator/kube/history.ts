import type { KubeObject } from '../../../pkg/kube/index.ts';
import type { World } from '../world.ts';
import { RESOURCES } from './registry.ts';
import { apiVersionOf, type Resource, type ResourceType } from './resource.ts';
import { keyOf } from './storage.ts';
import type { View } from './view.ts';

/** One thing that happened to one object. */
export interface Change {
  /** The cluster-wide revision after this change. */
  readonly revision: number;
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
  readonly resource: ResourceType;
  /** The object after the change. For a deletion, its last state. */
  readonly object: KubeObject;
  /** The object before the change. Undefined for a new object. */
  readonly before: KubeObject | undefined;
}

/**
 * The objects of a simulated cluster and the log of all their changes, from which watches are served. All API servers
 * share one history, because revisions come from etcd.
 */
export interface History<W = World> extends View<W> {
  /** Returns the latest cluster-wide resourceVersion. */
  latest(): number;
  /** The changes to a resource after a revision, oldest first. Undefined if that revision is too old. */
  since(resource: Resource<W>, revision: number): readonly Change[] | undefined;
  /**
   * Calls `listener` after every refresh that finds a change. `watched` are the resources that it needs, all by default.
   * Returns a function that unsubscribes.
   */
  subscribe(listener: () => void, watched?: readonly Resource<W>[]): () => void;
  /** Refreshes the resources that a listener needs. The others can wait until a request names them. */
  refreshWatched(): void;
}

/** How many changes are kept. A watch that starts before them must list again. */
const REMEMBERED = 4_000;

/** The initial revision. */
const FIRST_REVISION = 1_000;

interface Seen {
  /** The object as the simulator returned it. Getting the identical object again means that it is unchanged. */
  readonly raw: KubeObject;
  /** The object's JSON without its resourceVersion. */
  readonly text: string;
  readonly object: KubeObject;
}

/** Starts recording the history of a simulated cluster. */
export function createHistory(world: World, options: { readonly remembered?: number } = {}): History {
  return recordHistory(world, RESOURCES, options.remembered);
}

/** Starts recording the changes to some resources. */
export function recordHistory<W>(world: W, resources: readonly Resource<W>[], remembered = REMEMBERED): History<W> {
  const seen = new Map<Resource<W>, Map<string, Seen>>(resources.map((resource) => [resource, new Map()]));
  const listeners = new Map<() => void, readonly Resource<W>[]>();
  // One change for each revision after `forgotten`.
  let changes: Change[] = [];
  let revision = FIRST_REVISION;
  let forgotten = FIRST_REVISION;

  function note(type: Change['type'], resource: Resource<W>, object: KubeObject, before: KubeObject | undefined): void {
    changes.push({ revision, type, resource, object, before });
  }

  function stamped(resource: Resource<W>, raw: KubeObject): KubeObject {
    revision += 1;
    const metadata = { ...raw.metadata, resourceVersion: String(revision) };
    return { apiVersion: apiVersionOf(resource), kind: resource.kind, ...raw, metadata } as KubeObject;
  }

  function drop(resource: Resource<W>, key: string, { object }: Seen): void {
    seen.get(resource)?.delete(key);
    note('DELETED', resource, stamped(resource, object), object);
  }

  function compare(resource: Resource<W>, key: string, raw: KubeObject, old: Seen | undefined): Seen {
    if (old?.raw === raw) return old;
    const text = JSON.stringify({ ...raw, metadata: { ...raw.metadata, resourceVersion: undefined } });
    if (old?.text === text) return { ...old, raw };
    // A different UID under the same name means that the old object was deleted.
    const isSame = old?.object.metadata.uid === raw.metadata.uid;
    if (old !== undefined && !isSame) drop(resource, key, old);
    const object = stamped(resource, raw);
    note(isSame ? 'MODIFIED' : 'ADDED', resource, object, isSame ? old?.object : undefined);
    return { raw, text, object };
  }

  function look(resource: Resource<W>, known: Map<string, Seen>): void {
    const present = new Set<string>();
    for (const raw of resource.list(world)) {
      const key = keyOf(raw.metadata.namespace, raw.metadata.name);
      present.add(key);
      known.set(key, compare(resource, key, raw, known.get(key)));
    }
    for (const [key, old] of known) if (!present.has(key)) drop(resource, key, old);
  }

  function forget(): void {
    if (changes.length <= remembered) return;
    const gone = changes.splice(0, changes.length - remembered);
    forgotten = gone.at(-1)?.revision ?? forgotten;
  }

  function refresh(only?: Resource<W>): void {
    const before = revision;
    for (const [resource, known] of seen) if (only === undefined || resource === only) look(resource, known);
    if (revision === before) return;
    forget();
    for (const listener of [...listeners.keys()]) listener();
  }

  refresh();
  // Discard the changes from the first refresh, so that watches do not report the initial objects as new.
  changes = [];
  forgotten = revision;
  return {
    refresh,
    refreshWatched() {
      const watched = new Set([...listeners.values()].flat());
      // One at a time, so that the Events that a listener records about a Node or pod are found in the same pass.
      for (const resource of resources) if (watched.has(resource)) refresh(resource);
    },
    latest: () => revision,
    revision: () => String(revision),
    list: (resource) =>
      [...(seen.get(resource) ?? [])].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, { object }]) => object),
    find: (resource, namespace, name) =>
      seen.get(resource)?.get(keyOf(resource.namespaced ? namespace : undefined, name))?.object,
    since(resource, after) {
      if (after < forgotten) return undefined;
      return changes.slice(after - forgotten).filter((change) => change.resource === resource);
    },
    subscribe(listener, watched = resources) {
      listeners.set(listener, watched);
      return () => listeners.delete(listener);
    },
  };
}
