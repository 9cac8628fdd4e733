import { hash } from 'node:crypto';
import { reapplyBootstrapManifests } from './bootstrap-tokens.ts';
import { etcdDiskOf } from './etcd-disk.ts';
import { RESOURCES } from './kube/registry.ts';
import type { SimMachine } from './machine.ts';
import { planeOf, Refusal } from './talos-answers.ts';
import type { World } from './world.ts';

/**
 * For each simulated cluster, the function that restores each of its snapshots, by the snapshot's SHA-256. The
 * snapshots themselves contain only placeholder values.
 */
const taken = new WeakMap<World, Map<string, () => void>>();

/** Creates an etcd snapshot with a unique log index, and saves the current Kubernetes objects for restoring it. */
export function restorable(world: World, create: (index: number) => Buffer): Buffer {
  const known = taken.get(world) ?? new Map<string, () => void>();
  const snapshot = create(known.size + 1);
  taken.set(world, known.set(hash('sha256', snapshot), capture(world)));
  return snapshot;
}

/**
 * Returns a function that restores the current objects. Node health and running workloads are unaffected, as in a real
 * restore.
 */
function capture(world: World): () => void {
  const { kubernetes } = world;
  const { storage, secrets, rootCas, bundledAt, namespaces } = kubernetes;
  const objects = RESOURCES.map((resource) => ({ resource, list: storage.list(resource) }));
  const maps = [storage.atRest, secrets, rootCas, bundledAt, namespaces].map(captureMap);
  const authentication = kubernetes.authentication && { ...kubernetes.authentication };
  const nodes = world
    .machines()
    .flatMap(({ node }) => (node ? { node, was: { ...node, annotations: { ...node.annotations } } } : []));
  return () => {
    for (const { resource, list } of objects) {
      for (const object of storage.list(resource)) storage.delete(resource, object);
      for (const object of list) storage.put(resource, object);
    }
    for (const restore of maps) restore();
    kubernetes.authentication = authentication && { ...authentication };
    for (const { node, was } of nodes) {
      const { unschedulable, annotations } = was;
      Object.assign(node, {
        unschedulable,
        annotations: { ...annotations },
        resourceVersion: node.resourceVersion + 1,
      });
    }
  };
}

function captureMap(map: Map<string, unknown>): () => void {
  const entries = [...map];
  return () => {
    map.clear();
    for (const [key, value] of entries) map.set(key, value);
  };
}

/** `talosctl bootstrap`: makes an empty machine the only member of a new etcd with the snapshot's data. @throws {Refusal} */
export function bootstrapEtcd(world: World, machine: SimMachine, snapshot: Uint8Array | undefined): void {
  planeOf(machine, 'bootstrap');
  if (world.planes().some((plane) => world.etcd.isHealthy(plane)))
    throw new Refusal('unsupported', 'etcd still has a quorum, and a lab cannot run a second etcd cluster');
  const restore = snapshot && taken.get(world)?.get(hash('sha256', snapshot));
  if (restore === undefined) throw new Refusal('unsupported', 'a lab can only recover from one of its own snapshots');
  restore();
  const disk = etcdDiskOf(world);
  disk.history = [];
  disk.files.clear();
  world.etcd.found(machine);
  reapplyBootstrapManifests(world);
  world.trace(`${machine.name} recovers etcd from a snapshot`);
}
