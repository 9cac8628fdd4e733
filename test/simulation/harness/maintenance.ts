import { newNode, type SimMachine } from '../../../internal/simulator/machine.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { cordonByOthers } from '../ports/foreign-cordon.ts';
import type { SimStore } from '../ports/store.ts';
import { upgrade } from '../ports/upgrade.ts';
import type { Happening } from './happenings.ts';
import { rotateStorageKey } from './manual-key-rotation.ts';

/** The work on a cluster that goes on beside a rotation, and its delays. */
export type Maintenance =
  | { readonly what: 'upgrade'; readonly machine: string; readonly to: string }
  /** An upgrade is staged for the next boot, and withdrawn later. */
  | { readonly what: 'stage-upgrade'; readonly machine: string; readonly forMs: number }
  /** A person rotates the key of encryption at rest; typed configurations only. */
  | { readonly what: 'rotate-key' }
  /** A person keeps a Node cordoned; where we have cordoned it, they remove our annotation. */
  | { readonly what: 'cordon'; readonly node: string; readonly forMs: number }
  /** A Node is deleted and created under its name between two looks: another UID, no cordon, no annotations. */
  | { readonly what: 'recreate-node'; readonly node: string }
  /** Requests of kubelets for certificates wait for approval. */
  | { readonly what: 'approval-pending'; readonly forMs: number }
  /** Nodes keep the status that they have, while Leases and pods go on. */
  | { readonly what: 'node-status-lag'; readonly forMs: number }
  /** The marker of a reboot is stored as an older Ichor wrote it: without `etcdRebootSince`. */
  | { readonly what: 'older-status'; readonly forMs: number };

/** Does it, where the happening is one of {@link Maintenance}. */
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
