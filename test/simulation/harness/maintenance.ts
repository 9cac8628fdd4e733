import { newNode, type SimMachine } from '../../../internal/simulator/machine.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { cordonByOthers } from '../ports/foreign-cordon.ts';
import type { SimStore } from '../ports/store.ts';
import { upgrade } from '../ports/upgrade.ts';
import type { Happening } from './happenings.ts';
import { rotateStorageKey } from './manual-key-rotation.ts';

/** Maintenance work and delays that occur on a cluster during a rotation. */
export type Maintenance =
  | { readonly what: 'upgrade'; readonly machine: string; readonly to: string }
  /** An upgrade is staged for the next boot, and withdrawn later. */
  | { readonly what: 'stage-upgrade'; readonly machine: string; readonly forMs: number }
  /** A user rotates the etcd encryption key by hand. Only for typed configs. */
  | { readonly what: 'rotate-key' }
  /** A user keeps a Node cordoned. If Ichor has already cordoned it, the user removes Ichor's annotation. */
  | { readonly what: 'cordon'; readonly node: string; readonly forMs: number }
  /** A Node is deleted and recreated between two reconciles, with a new UID and without its cordon or annotations. */
  | { readonly what: 'recreate-node'; readonly node: string }
  /** The kubelets' certificate signing requests wait for approval. */
  | { readonly what: 'approval-pending'; readonly forMs: number }
  /** Node statuses stop updating, while Leases and pods keep working. */
  | { readonly what: 'node-status-lag'; readonly forMs: number }
  /** A pending reboot is stored in the status as an older Ichor wrote it: without `etcdRebootSince`. */
  | { readonly what: 'older-status'; readonly forMs: number };

/** Performs the event if it is a {@link Maintenance}, and ignores any other. */
export function maintain(world: World, store: SimStore, operation: string, happening: Happening): void {
  const now = world.clock.monotonic();
  function on(name: string, act: (machine: SimMachine) => void): void {
    const machine = world.find(name);
    if (machine !== undefined) act(machine);
  }
  switch (happening.what) {
    case 'upgrade':
      on(happening.machine, (machine) => upgrade(world, machine, happening.to));
      return;
    case 'stage-upgrade':
      on(happening.machine, ({ hardware, version }) => {
        hardware.stagedVersion = version;
        world.clock.schedule(happening.forMs, () => {
          hardware.stagedVersion = undefined;
        });
      });
      return;
    case 'rotate-key':
      rotateStorageKey(world);
      return;
    case 'cordon':
      on(happening.node, (machine) => world.clock.schedule(happening.forMs, cordonByOthers(world, machine)));
      return;
    case 'recreate-node':
      on(happening.node, (machine) => recreateNode(world, machine));
      return;
    case 'approval-pending':
      world.kubernetes.approvesFrom = now + happening.forMs;
      return;
    case 'node-status-lag':
      world.kubernetes.nodeStatusFrom = now + happening.forMs;
      return;
    case 'older-status':
      for (let ms = 0; ms < happening.forMs; ms += 1_000)
        world.clock.schedule(ms, () => ageMarker(world, store, operation));
      return;
    default:
  }
}

function recreateNode(world: World, machine: SimMachine): void {
  const { node } = machine;
  if (node === undefined) return;
  const { bootId, ready, leaseAt, beatAt } = node;
  const created = newNode({ uid: `${node.uid}-again`, bootId, ready, now: world.clock.now(), elapsed: beatAt });
  // A resource version is never given out twice, and only the kubelet renews the Lease.
  machine.node = { ...created, leaseAt, resourceVersion: node.resourceVersion + 1 };
}

function ageMarker(world: World, store: SimStore, operation: string): void {
  const stored = store.operations.get(operation)?.status.caRotation;
  if (stored === undefined) return;
  const { etcdRebootSince, ...caRotation } = stored;
  if (etcdRebootSince === undefined) return;
  store.edit(operation, (current) => ({ ...current, status: { ...current.status, caRotation } }));
  world.trace('the marker is that of an older Ichor');
}
