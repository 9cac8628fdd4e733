import { createHash } from 'node:crypto';
import type { KubeObject } from '../../../pkg/kube/index.ts';
import type { StorageKey } from '../encryption.ts';
import type { Resource } from './resource.ts';

/** An object in etcd, and the key that encrypts it. */
export interface StoredObject {
  readonly resource: Resource;
  readonly namespace: string | undefined;
  readonly name: string;
  readonly key: StorageKey;
}

/** Stores the objects that clients wrote and that do not affect the simulation. They are kept unchanged. */
export interface Storage {
  /** A counter that increases with every write. */
  readonly revision: number;
  /** The encryption key with which each object was last written, by etcd key. Includes objects deleted since. */
  readonly atRest: Map<string, StoredObject>;
  list(resource: Resource): readonly KubeObject[];
  find(resource: Resource, namespace: string | undefined, name: string): KubeObject | undefined;
  /** Keeps an object under its namespace and name, with a new version. */
  put(resource: Resource, object: KubeObject): void;
  delete(resource: Resource, object: KubeObject): void;
  /** Forgets everything in a namespace. */
  clear(namespace: string): void;
}

/** The initial resourceVersion. It is high, to resemble a cluster that has been running for a while. */
const FIRST_REVISION = 1_000;

const NOTHING: readonly KubeObject[] = [];

/** An empty storage. */
export function createStorage(): Storage {
  const kept = new Map<Resource, Map<string, KubeObject>>();
  let revision = FIRST_REVISION;
  const of = (resource: Resource): Map<string, KubeObject> => {
    const known = kept.get(resource);
    if (known !== undefined) return known;
    const objects = new Map<string, KubeObject>();
    kept.set(resource, objects);
    return objects;
  };
  return {
    atRest: new Map(),
    get revision() {
      return revision;
    },
    list: (resource) => (kept.has(resource) ? [...of(resource).values()] : NOTHING),
    find: (resource, namespace, name) => of(resource).get(keyOf(namespace, name)),
    put(resource, object) {
      revision += 1;
      const { namespace, name } = object.metadata;
      const metadata = { ...object.metadata, resourceVersion: String(revision) };
      of(resource).set(keyOf(namespace, name), { ...object, metadata });
    },
    delete(resource, { metadata }) {
      revision += 1;
      of(resource).delete(keyOf(metadata.namespace, metadata.name));
    },
    clear(namespace) {
      revision += 1;
      for (const objects of kept.values()) {
        for (const [key, { metadata }] of objects) if (metadata.namespace === namespace) objects.delete(key);
      }
    },
  };
}

/** The key that identifies an object within its resource. */
export function keyOf(namespace: string | undefined, name: string): string {
  return `${namespace ?? ''}/${name}`;
}

/** Derives a deterministic UID from a string. */
export function uidOf(text: string): string {
  const hex = createHash('sha256').update(text).digest('hex');
  return [hex.slice(0, 8), hex.slice(8, 12), `4${hex.slice(13, 16)}`, `8${hex.slice(17, 20)}`, hex.slice(20, 32)].join(
    '-',
  );
}
