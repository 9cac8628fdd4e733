import { createHash } from 'node:crypto';
import { stringify } from 'yaml';
import { talosLacks } from '../../../pkg/machineconfig/index.ts';
import type { BootFacts } from './boot.ts';
import { KINDS } from './kinds.ts';

/** A kind of Talos resource, and how to list its resources on a node. */
export interface Kind {
  /** The full type name, such as `Members.cluster.talos.dev`. */
  readonly type: string;
  readonly namespace: string;
  /** The display name, such as `Member`. */
  readonly display: string;
  /** Whether the resources contain keys or the whole machine config, so that only os:admin may read them. */
  readonly isSensitive?: boolean;
  /** What `talosctl get` prints besides the ID: name and JSONPath into the YAML. */
  readonly columns?: readonly (readonly [name: string, jsonPath: string])[];
  list(facts: BootFacts): readonly MadeResource[];
}

/** One resource as its kind's `list` builds it. */
export interface MadeResource {
  readonly id: string;
  /** The resource's version, if the simulator tracks one. Otherwise it is incremented whenever the content changes. */
  readonly version?: bigint | undefined;
  readonly proto: Uint8Array;
  /** The spec to render as YAML. A string is used unchanged. */
  readonly yaml: unknown;
  readonly annotations?: Readonly<Record<string, string>>;
}

/** One resource as it goes over the wire. */
export interface StoredResource {
  readonly kind: Kind;
  readonly id: string;
  readonly version: bigint;
  /** In milliseconds since the epoch, as is `updated`. */
  readonly created: number;
  readonly updated: number;
  readonly proto: Buffer;
  readonly yaml: string;
  readonly annotations: Readonly<Record<string, string>>;
}

/** A change that is sent to watchers. */
export type ResourceChange =
  | { readonly type: 'created' | 'destroyed'; readonly resource: StoredResource }
  | { readonly type: 'updated'; readonly resource: StoredResource; readonly old: StoredResource };

/** The Talos resources of a node during one boot. */
export interface ResourceStore {
  /** Finds a kind by its type name, which is case-sensitive. */
  kind(type: string): Kind | undefined;
  /** Returns the resources of a kind, sorted by ID. */
  list(kind: Kind): readonly StoredResource[];
  get(kind: Kind, id: string): StoredResource | undefined;
  /** Calls `listener` for every later change to a resource of this kind. Returns a function that unsubscribes. */
  watch(kind: Kind, listener: (change: ResourceChange) => void): () => void;
  /** Notifies watchers of the changes in the simulation since the last call. */
  observe(): void;
}

/** Creates the store of a node's Talos resources for one boot. */
export function createResourceStore(facts: BootFacts): ResourceStore {
  const known = new Map<string, { readonly resource: StoredResource; readonly digest: string }>();
  const watches = new Map<Kind, Set<(change: ResourceChange) => void>>();
  const seen = new Map<Kind, readonly StoredResource[]>();

  function store(kind: Kind, made: MadeResource): StoredResource {
    const key = `${kind.type}/${made.id}`;
    const before = known.get(key);
    const digest = digestOf(made);
    if (before?.digest === digest) return before.resource;
    const now = facts.lab.world.clock.now() + facts.machine.clockAheadMs;
    const resource: StoredResource = {
      kind,
      id: made.id,
      version: made.version ?? (before === undefined ? 1n : before.resource.version + 1n),
      created: before?.resource.created ?? facts.startedAt,
      updated: facts.machine.updatedAt.get(kind.type) ?? (before === undefined ? facts.startedAt : now),
      proto: Buffer.from(made.proto),
      yaml: typeof made.yaml === 'string' ? made.yaml : stringify(made.yaml, { lineWidth: 0 }),
      annotations: made.annotations ?? {},
    };
    known.set(key, { resource, digest });
    return resource;
  }

  function list(kind: Kind): readonly StoredResource[] {
    const found = kind.list(facts).map((made) => store(kind, made));
    return found.sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  function observeKind(kind: Kind, listeners: ReadonlySet<(change: ResourceChange) => void>): void {
    const before = seen.get(kind) ?? [];
    const after = list(kind);
    seen.set(kind, after);
    for (const change of changesBetween(before, after)) {
      for (const listener of [...listeners]) listener(change);
    }
  }

  return {
    kind: (type) => KINDS.find((kind) => kind.type === type && !talosLacks(facts.machine.version, type)),
    list,
    get: (kind, id) => list(kind).find((resource) => resource.id === id),
    watch(kind, listener) {
      const listeners = watches.get(kind) ?? new Set();
      // Record the existing resources, so that they are not reported as changes.
      if (listeners.size === 0) seen.set(kind, list(kind));
      watches.set(kind, listeners.add(listener));
      return () => listeners.delete(listener);
    },
    observe() {
      for (const [kind, listeners] of watches) if (listeners.size > 0) observeKind(kind, listeners);
    },
  };
}

function changesBetween(before: readonly StoredResource[], after: readonly StoredResource[]): ResourceChange[] {
  const old = new Map(before.map((resource) => [resource.id, resource]));
  const now = new Set(after.map(({ id }) => id));
  return [
    ...before.filter(({ id }) => !now.has(id)).map((resource) => ({ type: 'destroyed' as const, resource })),
    ...after.flatMap((resource): ResourceChange[] => {
      const previous = old.get(resource.id);
      if (previous === undefined) return [{ type: 'created', resource }];
      return previous === resource ? [] : [{ type: 'updated', resource, old: previous }];
    }),
  ];
}

function digestOf({ version, proto, yaml }: MadeResource): string {
  return createHash('sha256')
    .update(`${version} `)
    .update(proto)
    .update(typeof yaml === 'string' ? yaml : JSON.stringify(yaml))
    .digest('hex');
}
