import type { KubeObject } from '../../../pkg/kube/index.ts';
import type { World } from '../world.ts';
import type { ApiReply } from './request.ts';
import type { Admitted, Removal, Resource, Write } from './resource.ts';

/** Describes a resource whose objects clients can write. `stored` adds the storage methods. */
export type StoredOptions = Omit<Resource, 'list' | 'find' | 'create' | 'update' | 'remove'> & {
  /** The objects that the cluster manages itself, in addition to the stored ones. */
  readonly own?: (world: World) => readonly KubeObject[];
  /** Handles the deletion of a cluster-managed object. By default it has no effect, as if the object were recreated. */
  readonly removeOwn?: (world: World, removal: Removal) => ApiReply | undefined;
  /** Handles an update to a cluster-managed object. By default the update is discarded. */
  readonly updateOwn?: (world: World, after: KubeObject) => ApiReply | undefined;
  /** Applies defaults to an object before it is stored, or rejects it. */
  readonly admit?: (object: KubeObject) => Admitted;
};

/** Creates a resource that stores objects as clients write them, alongside those that the cluster manages. */
export function stored(options: StoredOptions): Resource {
  const { own = () => [], removeOwn, updateOwn, admit = (object) => ({ object }), ...described } = options;
  const put = (world: World, object: KubeObject): ApiReply | undefined => {
    const admitted = admit(object);
    if ('refusal' in admitted) return admitted.refusal;
    world.kubernetes.storage.put(resource, admitted.object);
    return undefined;
  };
  const isStored = (world: World, { metadata }: KubeObject): boolean =>
    world.kubernetes.storage.find(resource, metadata.namespace, metadata.name) !== undefined;
  const resource: Resource = {
    ...described,
    list(world) {
      const written = world.kubernetes.storage.list(resource);
      return written.length === 0 ? own(world) : [...own(world), ...written];
    },
    create: put,
    update(world, { before, after }: Write) {
      // Store updates only to client-created objects. A real cluster reverts edits to its own objects within seconds.
      return isStored(world, before) ? put(world, after) : updateOwn?.(world, after);
    },
    remove(world, removal) {
      if (!isStored(world, removal.object)) return removeOwn?.(world, removal);
      world.kubernetes.storage.delete(resource, removal.object);
      return undefined;
    },
  };
  return resource;
}
