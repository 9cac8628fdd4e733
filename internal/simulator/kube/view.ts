import type { KubeObject } from '../../../pkg/kube/index.ts';
import type { World } from '../world.ts';
import type { Resource } from './resource.ts';

/** Read access to the simulated objects, with the versions that preconditions are checked against. */
export interface View<W = World> {
  /** Reloads the objects of one resource, or all, from the simulation. Call it after a write, before the next read. */
  refresh(only?: Resource<W>): void;
  /** The cluster-wide resourceVersion. */
  revision(): string;
  list(resource: Resource<W>): readonly KubeObject[];
  find(resource: Resource<W>, namespace: string | undefined, name: string): KubeObject | undefined;
}

/** A view that reads objects directly from the simulation. It does not support watches. */
export function plainView(world: World): View {
  return {
    refresh() {},
    revision: () => String(world.kubernetes.storage.revision),
    list: (resource) => resource.list(world),
    find(resource, namespace, name) {
      if (resource.find !== undefined) return resource.find(world, name);
      return resource
        .list(world)
        .find(({ metadata }) => metadata.name === name && (!resource.namespaced || metadata.namespace === namespace));
    },
  };
}
