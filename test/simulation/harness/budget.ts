import { isListening, type SimMachine, type World } from '../../../internal/simulator/index.ts';
import type { Happening } from './happenings.ts';
import type { Checker, Moment } from './run.ts';

/**
 * The fault budget allows one node to be down at a time, and nothing to be reverted, left behind or lost permanently.
 * Within it, Ichor must keep the cluster available and finish without help. Once a run has exceeded it, the checks of
 * availability and of deadlines stop.
 */
export interface Budget {
  /** Why the run is over the budget, or `undefined`. */
  readonly exceeded: string | undefined;
  /** The events that have occurred so far, with their actual times. */
  readonly happened: readonly Happening[];
  note(happening: Happening): void;
  update(moment: Pick<Moment, 'world' | 'latest'>): void;
}

const PERMANENT: readonly Happening['what'][] = [
  'restore',
  'revert',
  'replace',
  'join',
  'leave',
  'lose',
  'move',
  'damage',
  'swap-record',
];

/** The longest fault that counts as temporary. A longer one does not end within the run. */
const HEALS_WITHIN_MS = 3_600_000;

/** The events that take a node down, and how long the node may stay down after each ends. */
const OUTAGE_MS: Partial<Record<Happening['what'], number>> = {
  reboot: 60_000,
  'power-loss': 60_000,
  'cut-off': 60_000,
  'etcd-stop': 60_000,
  'stale-key-files': 60_000,
  upgrade: 360_000,
  'rotate-key': Number.POSITIVE_INFINITY,
};

/** The time at which an event ends. */
export function endOf(happening: Happening): number {
  return happening.at + ('forMs' in happening ? (happening.forMs ?? 0) : 0);
}

/** Whether a node, its etcd or its API server is not running, or is unreachable. */
export function isDown(world: World, machine: SimMachine): boolean {
  const { isUp, isCutOff, plane } = machine;
  return !isUp || isCutOff || (plane !== undefined && !(plane.etcd.isRunning && isListening(world, machine)));
}

/** Creates an unused fault budget. */
export function createBudget(): Budget {
  const happened: Happening[] = [];
  let exceeded: string | undefined;
  let uid: string | undefined;
  let outageUntil = Number.NEGATIVE_INFINITY;
  return {
    happened,
    get exceeded() {
      return exceeded;
    },
    note(happening) {
      const { what, at } = happening;
      happened.push(happening);
      if (PERMANENT.includes(what) || endOf(happening) - at > HEALS_WITHIN_MS) exceeded ??= what;
      if (happening.what === 'bad-config' && happening.needsReboot) exceeded ??= 'a node needs a reboot';
      outageUntil = Math.max(outageUntil, endOf(happening) + (OUTAGE_MS[what] ?? Number.NEGATIVE_INFINITY));
    },
    update({ world, latest }) {
      if (exceeded !== undefined) return;
      uid ??= latest.metadata.uid;
      if (uid !== latest.metadata.uid) exceeded = 'the operation is replaced';
      if (latest.spec.excludeNodes?.length) exceeded = 'a node is left behind';
      if (world.machines().some(({ isUp, isStateFull }) => isStateFull && !isUp)) exceeded = 'a boot loses a config';
      // Two nodes down during an injected outage are more than Ichor must tolerate. This hides no bug: if Ichor took
      // the second node down, the `disruptionSafe` check has already judged that call.
      const isOutage = world.clock.monotonic() <= outageUntil;
      if (isOutage && world.machines().filter((each) => isDown(world, each)).length > 1)
        exceeded = 'two nodes are down';
    },
  };
}

/** Makes a check apply only while the run is within the fault budget (see `Budget`). */
export function withinBudget(make: () => Checker): () => Checker {
  return () => ({ ...make(), needsBudget: true });
}
