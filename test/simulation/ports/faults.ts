import type { Random } from '../../../internal/simulator/random.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { type CallLog, createCallLog } from './call-log.ts';

/** How one mutating call ends, and where the process that makes it dies. */
export const OUTCOMES = [
  'ok',
  'refused',
  'lost',
  'dropped',
  'late',
  'twice',
  'crash-before',
  'crash-after',
  'crash-late',
  'pause',
  'taken-over',
  'conflict',
] as const;

/**
 * See {@link OUTCOMES}.
 * - `pause`: the process freezes for ten minutes in the middle of the call.
 * - `taken-over`: another process takes the store's lock while this one is alive and its call is in flight.
 * - `conflict`: someone else writes first.
 */
export type Outcome = (typeof OUTCOMES)[number];

/** A fault at the call with this number, counted from 0 over all processes. */
export interface Fault {
  readonly at: number;
  readonly outcome: Outcome;
  /** For `late` and `twice`, the delay until the call lands, or lands again. Random if absent. */
  readonly delayMs?: number;
}

/**
 * A fault at the `nth` call with this name, counted from 1. A scenario that is written down uses this form, because a
 * call's number changes with the product. A status write is named with its stage and reason, as in
 * `store status Issuing ProvingMachine`.
 */
export interface PinnedFault extends Omit<Fault, 'at'> {
  readonly call: string;
  readonly nth: number;
}

/** A fault that has happened, with both the number and the name of its call. */
export type FiredFault = Fault & PinnedFault;

/** Whether a planned fault is aimed at this call. */
export function isAimedAt(fault: Fault | PinnedFault, { at, call, nth }: Omit<FiredFault, 'outcome'>): boolean {
  return 'at' in fault ? fault.at === at : fault.call === call && fault.nth === nth;
}

/** One mutating call. */
export interface Call<T> {
  /** The call's name, such as `ApplyConfiguration cp1`, `Reboot cp1` or `store record`. */
  readonly name: string;
  /** Added to the name in a `PinnedFault`. */
  readonly detail?: string | undefined;
  readonly deadlineMs: number;
  /** Performs the call, and throws any error that the server returns. */
  readonly perform: () => T;
  /** Whether a call in flight can still land. It cannot after a reboot, which closes its connection. */
  readonly canLand: () => boolean;
  /** The error for a call that certainly had no effect. */
  readonly refusal: () => Error;
  /** The error for a call whose outcome is unknown. */
  readonly silence: () => Error;
  /** Makes a competing write just before this call, so that the call conflicts. */
  readonly rival?: () => void;
  /** The error for a process that has lost the lock. Only writes to the store check the lock. */
  readonly fenced?: () => Error;
}

/** A simulated Ichor process. It can make no more calls after it dies. */
export interface SimProcess {
  readonly name: string;
  isDead: boolean;
  /** Whether another process has taken the store's lock. This one is still running and has not noticed. */
  isSuperseded: boolean;
  /** When the process last read the operation, which starts every reconcile, in virtual milliseconds. */
  lookBeganAt: number;
  /** Resolves when the process dies or loses its lock, so that the next one may start. */
  readonly died: Promise<void>;
  die(): void;
  supersede(): void;
}

/** Creates a running process. */
export function createProcess(name: string): SimProcess {
  const { promise, resolve } = Promise.withResolvers<void>();
  const process: SimProcess = {
    name,
    isDead: false,
    isSuperseded: false,
    lookBeganAt: 0,
    died: promise,
    die() {
      process.isDead = true;
      resolve();
    },
    supersede() {
      process.isSuperseded = true;
      resolve();
    },
  };
  return process;
}

/** Returns a promise that never settles, to suspend a dead process. */
export function never(): Promise<never> {
  return new Promise(() => undefined);
}

/** One reconcile of the engine. */
export interface Look {
  readonly at: number;
  readonly process: string;
  readonly kind: 'act' | 'wait' | 'blocked' | 'done';
  readonly reason: string;
}

/** Logs every mutating call of a run, and injects the faults that are planned for those calls. */
export interface FaultPlan {
  /** Names of the calls in their order. */
  readonly calls: readonly string[];
  /** Faults that have happened. */
  readonly fired: readonly FiredFault[];
  /** Calls that a process made although another one had its lock. */
  readonly trespasses: readonly string[];
  /** Every reconcile of every process, with its result. */
  readonly looks: Look[];
  /** What processes asked for and sent, for the checkers. */
  readonly log: CallLog;
  /** Makes a mutating call, and injects the fault that is planned for it, if any. */
  make<T>(process: SimProcess, call: Call<T>): Promise<T>;
  /** Stops injecting faults. From then on, the run tests whether the operation finishes. */
  stop(): void;
}

/**
 * Whether a call is forbidden `sinceMs` after the process lost the store's lock. No further call may go to a node.
 * Kubernetes calls may continue for one call's deadline, because an action with several of them, such as evictions or a
 * retried cordon, does not check the lock in between.
 */
function isTrespass(call: string, sinceMs: number): boolean {
  // Allow node calls at the very instant of the lock's loss, because a batch of workers gets its applies all at once.
  return (sinceMs > 0 && /^(ApplyConfiguration|Reboot|Restart kube-apiserver)/.test(call)) || sinceMs > EFFECT_MS;
}

const EFFECT_MS = 30_000;

/** How long a frozen process stays frozen. */
const PAUSE_MS = 600_000;

/** How long after its deadline a call may still land, according to the product's safety margin. */
const LANDING_MARGIN_MS = 9_000;

/** Creates the fault plan for a run. `surprise` chooses random faults for calls that have no planned fault. */
export function createFaultPlan(
  world: World,
  faults: readonly (Fault | PinnedFault)[],
  surprise?: { readonly random: Random; readonly probability: number; readonly outcomes: readonly Outcome[] },
): FaultPlan {
  const calls: string[] = [];
  const counts = new Map<string, number>();
  const fired: FiredFault[] = [];
  const trespasses: string[] = [];
  const supersededAt = new Map<SimProcess, number>();
  const log = createCallLog();
  let stopped = false;

  function next({ name, detail }: Call<unknown>): FiredFault | undefined {
    const call = detail === undefined ? name : `${name} ${detail}`;
    const made = { at: calls.length - 1, call, nth: (counts.get(call) ?? 0) + 1 };
    counts.set(call, made.nth);
    const planned = faults.find((fault) => isAimedAt(fault, made));
    if (planned !== undefined) return stopped ? undefined : { ...planned, ...made };
    if (surprise === undefined || stopped) return undefined;
    if (!surprise.random.chance(surprise.probability)) return undefined;
    const outcome = surprise.random.pick(surprise.outcomes);
    return outcomesOf(name).includes(outcome) ? { ...made, outcome } : undefined;
  }

  function land<T>(call: Call<T>, fault: Fault, span: readonly [number, number]): void {
    const delay = fault.delayMs ?? world.random(`landing/${fault.at}`).between(...span);
    world.clock.schedule(delay, () => {
      if (!call.canLand()) return;
      world.trace(`lands: ${call.name}`);
      try {
        call.perform();
      } catch {
        // The server refused the late call, and no caller is left to receive the error.
      }
    });
  }

  async function misfortune<T>(process: SimProcess, call: Call<T>, fault: Fault): Promise<T> {
    const waits = world.random(`silence/${fault.at}`).chance(0.5);
    const silence = async (): Promise<never> => {
      if (waits) await world.clock.sleep(call.deadlineMs);
      if (process.isDead) return never();
      throw call.silence();
    };
    const perform = (): void => {
      try {
        call.perform();
      } catch {
        // The reply is lost, so the caller does not see the server's error either.
      }
    };
    const lateSpan = [1_000, call.deadlineMs + LANDING_MARGIN_MS] as const;
    switch (fault.outcome) {
      case 'ok':
        return call.perform();
      case 'refused':
        throw call.refusal();
      case 'lost':
        perform();
        return silence();
      case 'dropped':
        return silence();
      case 'late':
        land(call, fault, lateSpan);
        return silence();
      case 'twice': {
        const result = call.perform();
        land(call, fault, [100, 1_500]);
        return result;
      }
      case 'crash-before':
        process.die();
        return never();
      case 'crash-after':
        perform();
        process.die();
        return never();
      case 'crash-late':
        land(call, fault, lateSpan);
        process.die();
        return never();
      case 'pause':
        // Freeze the process. Afterwards a store write, which has no deadline, still runs. Any other call has timed
        // out.
        await world.clock.sleep(PAUSE_MS);
        if (call.fenced !== undefined) return call.perform();
        throw call.silence();
      case 'taken-over':
        process.supersede();
        supersededAt.set(process, world.clock.monotonic());
        if (call.fenced !== undefined) throw call.fenced();
        await world.clock.sleep(
          fault.delayMs ?? world.random(`landing/${fault.at}`).between(100, call.deadlineMs - 1_000),
        );
        return call.perform();
      case 'conflict':
        call.rival?.();
        return call.perform();
    }
  }

  return {
    calls,
    fired,
    trespasses,
    looks: [],
    log,
    async make(process, call) {
      if (process.isDead) return never();
      if (process.isSuperseded) {
        if (call.fenced !== undefined) throw call.fenced();
        if (isTrespass(call.name, world.clock.monotonic() - (supersededAt.get(process) ?? 0)))
          trespasses.push(call.name);
      }
      calls.push(call.name);
      const fault = next(call);
      world.trace(`call ${calls.length - 1} ${call.name}${fault === undefined ? '' : ` ${fault.outcome}`}`);
      if (fault === undefined) return call.perform();
      fired.push(fault);
      return misfortune(process, call, fault);
    },
    stop() {
      stopped = true;
    },
  };
}

/**
 * A local store has no network faults. It can refuse a write, the process can die around one, or writers can compete.
 */
export const STORE_OUTCOMES: readonly Outcome[] = [
  'refused',
  'lost',
  'crash-before',
  'crash-after',
  'pause',
  'taken-over',
  'conflict',
];

/** What can go wrong at a call of this name. */
export function outcomesOf(call: string): readonly Outcome[] {
  if (!call.startsWith('store ')) return OUTCOMES.filter((outcome) => outcome !== 'ok' && outcome !== 'conflict');
  // Among store writes, only a status write can conflict, because others write only to the TalosOperation.
  return STORE_OUTCOMES.filter((outcome) => outcome !== 'conflict' || call === 'store status');
}
