import { type KubeObject, toTime } from '../../../pkg/kube/index.ts';
import type { Resource, ResourceType } from '../../simulator/kube/index.ts';
import { keyOf } from '../../simulator/kube/storage.ts';
import type { Host } from '../../simulator/kube/verbs.ts';

/** A resource that holds its own objects. */
export interface Collection extends Resource<Host> {
  readonly objects: Map<string, KubeObject>;
  create(world: Host, object: KubeObject): undefined;
}

/** Creates an empty collection that honours finalizers. Beyond `limit` objects, it forgets the oldest. */
export function createCollection(type: ResourceType, limit = Number.POSITIVE_INFINITY): Collection {
  const { group, version, plural, singular, kind, namespaced, shortNames, fields = [], columns } = type;
  const objects = new Map<string, KubeObject>();

  /** Stores an object. Only a DELETE request sets the deletion time, so the one in the object is ignored. */
  function put(object: KubeObject, deletionTimestamp?: string): undefined {
    const { deletionTimestamp: _sent, ...metadata } = object.metadata;
    const key = keyOf(metadata.namespace, metadata.name);
    if (deletionTimestamp && !metadata.finalizers?.length) objects.delete(key);
    else objects.set(key, { ...object, metadata: { ...metadata, ...(deletionTimestamp && { deletionTimestamp }) } });
    const [oldest = ''] = objects.keys();
    if (objects.size > limit) objects.delete(oldest);
  }

  return {
    ...{ group, version, plural, singular, kind, namespaced, shortNames, fields, columns, objects },
    list: () => [...objects.values()],
    create: (_world, object) => put(object),
    update: (_world, { before, after }) => put(after, before.metadata.deletionTimestamp),
    remove({ clock }, { object }) {
      const { metadata } = object;
      if (metadata.deletionTimestamp !== undefined) return undefined;
      const next = metadata.generation === undefined ? {} : { generation: metadata.generation + 1 };
      return put({ ...object, metadata: { ...metadata, ...next } }, toTime(clock.now()));
    },
  };
}
