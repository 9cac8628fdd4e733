import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import { type BadConfig, breakOnChange } from '../../../internal/simulator/bad-config.ts';
import { editConfiguration, setCutOff, startEtcd, stopEtcd } from '../../../internal/simulator/disturbances.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import { type Departure, join, leave, loseNode, moveNode, replace } from '../../../internal/simulator/topology.ts';
import { beginReboot, powerOff } from '../../../internal/simulator/transitions.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { addName } from '../ports/hand-edits.ts';
import type { SimStore } from '../ports/store.ts';
import type { ViewFault } from '../ports/views/view-faults.ts';
import { happenToKeys, type KeyHappening } from './key-happenings.ts';
import { type Maintenance, maintain } from './maintenance.ts';
import { happenToOperation } from './operation-happenings.ts';

/** An event that someone other than Ichor causes in the cluster or the operation, at the virtual time `at` in ms. */
export type Happening = { readonly at: number } & (
  | { readonly what: 'reboot'; readonly machine: string }
  | { readonly what: 'power-loss'; readonly machine: string; readonly forMs: number }
  | { readonly what: 'cut-off'; readonly machine: string; readonly forMs: number }
  /** etcd crashes on one control plane and stays down. The node's other services keep running. */
  | { readonly what: 'etcd-stop'; readonly machine: string; readonly forMs: number }
  /** From now on, a change of the node's config stops one of its services until it is rolled back. */
  | ({ readonly what: 'bad-config'; readonly machine: string } & BadConfig)
  /** Someone adds a comment to the node's config, or removes it again. */
  | { readonly what: 'edit'; readonly machine: string }
  /** Somebody adds a name to `machine.certSANs`. */
  | { readonly what: 'add-name'; readonly machine: string }
  /** Someone replaces the rotation record with a well-formed record of other CAs, for `forMs`. */
  | { readonly what: 'swap-record'; readonly forMs: number }
  /** Every connection of etcd breaks once. */
  | { readonly what: 'cut-etcd' }
  /** Ichor gets late, partial or failed responses from an unaffected cluster. The clients in `views/` inject these. */
  | ViewFault
  | { readonly what: 'leader' }
  | { readonly what: 'clock'; readonly byMs: number }
  /** etcd raises an alarm, NOSPACE by default. */
  | { readonly what: 'alarm'; readonly forMs: number; readonly alarm?: string }
  | { readonly what: 'pause'; readonly forMs: number }
  /** A node joins with the current config of another node of its role. It is a worker by default. */
  | { readonly what: 'join'; readonly name: string; readonly role?: SimMachine['role'] }
  /**
   * A node leaves permanently, with a graceful reset unless it is `lost`. Its Node, and any etcd member that it left
   * behind, remain until a user removes them after `forMs`.
   */
  | { readonly what: 'leave'; readonly machine: string; readonly how?: Departure; readonly forMs?: number }
  /** A node is lost. After a delay an empty machine boots in its place, with the original or the latest config. */
  | { readonly what: 'replace'; readonly machine: string; readonly with: 'born' | 'last'; readonly forMs: number }
  /** A machine is destroyed. Its Node and its etcd member stay, and nobody tidies up. */
  | { readonly what: 'lose'; readonly machine: string }
  /** A machine reboots under a new address, or under a new hostname, which leaves its Node behind. */
  | { readonly what: 'move'; readonly machine: string; readonly name?: string; readonly address?: string }
  | Maintenance
  | KeyHappening
  | { readonly what: 'delete' }
  /** Someone force-removes the operation, keeps its record, and starts another operation with the same name. */
  | { readonly what: 'begin-anew' }
  /** etcd gets a learner, which is a member that does not vote yet. */
  | { readonly what: 'learner'; readonly forMs: number }
  /** A node's STATE partition is full: an applied config takes effect, but is not saved. */
  | { readonly what: 'state-full'; readonly machine: string; readonly forMs: number }
  /** A machine loses power and comes back with the disk that it had at the beginning. */
  | { readonly what: 'restore'; readonly machine: string }
  /** Someone changes the operation's targets in mid-rotation. */
  | { readonly what: 'respec'; readonly targets: readonly CaTarget[] }
  /** Another operation of the same cluster is under way. */
  | { readonly what: 'other-operation' }
  /** Somebody acknowledges with the token of an earlier hand-off. */
  | { readonly what: 'acknowledge'; readonly token: string }
  /**
   * For `forMs`, someone removes or truncates the record, replaces it with another operation's, or replaces the bundle.
   */
  | { readonly what: 'damage'; readonly to: 'gone' | 'cut' | 'foreign' | 'bundle'; readonly forMs: number }
);

/**
 * The events that can bring back older secrets. They are skipped once the rotation is done, because `afterwards.ts`
 * tests that case.
 */
const SETS_BACK: readonly Happening['what'][] = ['restore', 'replace', 'join', 'revert'];

/** Schedules the events on the simulated clock. */
export function schedule(
  world: World<Mint>,
  store: SimStore,
  operation: string,
  happenings: readonly Happening[],
  onHappen?: (happening: Happening) => void,
): void {
  const isAfterwards = isDone(store, operation);
  for (const happening of happenings) {
    world.clock.schedule(happening.at, () => {
      if (!isAfterwards && isDone(store, operation) && SETS_BACK.includes(happening.what)) return;
      world.trace(`happens: ${JSON.stringify(happening)}`);
      onHappen?.({ ...happening, at: world.clock.monotonic() });
      happen(world, store, operation, happening);
      maintain(world, store, operation, happening);
      happenToKeys(world, store.operations.get(operation), happening);
    });
  }
}

function isDone(store: SimStore, operation: string): boolean {
  const stage = store.operations.get(operation)?.status.stage;
  // If the operation is gone, check the audit log: one that was deleted too late to abort disappears on completion.
  return stage === undefined ? store.audit.at(-1)?.effect === 'complete' : stage === 'Done';
}

/** An etcd learner that somebody has added and that never starts. */
const NEWCOMER = { id: 'ffffffffffffffff', name: 'newcomer', address: undefined, learner: true };

function happen(world: World<Mint>, store: SimStore, operation: string, happening: Happening): void {
  const machine = 'machine' in happening ? world.find(happening.machine) : undefined;
  if (machine !== undefined) {
    happenTo(world, machine, happening);
    return;
  }
  switch (happening.what) {
    case 'cut-etcd':
      world.etcd.cut();
      return;
    case 'leader': {
      const leader = world.find(world.etcd.leader ?? '');
      if (leader !== undefined) world.etcd.forfeit(leader);
      return;
    }
    case 'clock':
      world.clock.jump(happening.byMs);
      return;
    case 'alarm':
      world.etcd.alarms = [happening.alarm ?? 'NOSPACE'];
      world.clock.schedule(happening.forMs, () => {
        world.etcd.alarms = [];
      });
      return;
    case 'learner':
      world.etcd.members = [...world.etcd.members, NEWCOMER];
      world.clock.schedule(happening.forMs, () => {
        world.etcd.members = world.etcd.members.filter((member) => member !== NEWCOMER);
      });
      return;
    case 'join':
      join(world, happening.role ?? 'worker', happening.name);
      return;
    default:
      happenToOperation(world, store, operation, happening);
  }
}

function happenTo(world: World, machine: SimMachine, happening: Happening): void {
  switch (happening.what) {
    case 'reboot':
      if (machine.isUp) beginReboot(world, machine);
      return;
    case 'power-loss':
      if (machine.isUp) powerOff(world, machine, [happening.forMs, happening.forMs]);
      return;
    case 'cut-off':
      cutOff(world, machine, happening.forMs);
      return;
    case 'etcd-stop':
      crashEtcd(world, machine, happening.forMs);
      return;
    case 'bad-config':
      breakOnChange(world, machine, happening);
      return;
    case 'edit':
      if (machine.isUp) editConfiguration(world, machine);
      return;
    case 'add-name':
      addName(world, machine);
      return;
    case 'state-full':
      fillState(world, machine, happening.forMs);
      return;
    case 'restore':
      if (!machine.isUp) return;
      machine.persistent = machine.born;
      powerOff(world, machine, [3_000, 3_000]);
      return;
    case 'leave':
      leave(world, machine, happening.how ?? 'reset', happening.forMs ?? 0);
      return;
    case 'lose':
      loseNode(world, machine);
      return;
    case 'move':
      if (machine.isUp) moveNode(world, machine, happening);
      return;
    case 'replace':
      replace(world, machine, { with: happening.with, emptyMs: happening.forMs });
      return;
    default:
  }
}

function cutOff(world: World, machine: SimMachine, forMs: number): void {
  setCutOff(world, machine, true);
  world.clock.schedule(forMs, () => setCutOff(world, machine, false));
}

function crashEtcd(world: World, machine: SimMachine, forMs: number): void {
  const { boot, name, plane } = machine;
  if (plane === undefined || !plane.etcd.isRunning) return;
  stopEtcd(world, machine);
  world.clock.schedule(forMs, () => {
    // The node may have rebooted in the meantime, which has already started etcd.
    if (world.find(name)?.boot === boot) startEtcd(world, machine);
  });
}

function fillState(world: World, machine: SimMachine, forMs: number): void {
  machine.isStateFull = true;
  world.clock.schedule(forMs, () => {
    machine.isStateFull = false;
    machine.persistent = machine.config;
  });
}
