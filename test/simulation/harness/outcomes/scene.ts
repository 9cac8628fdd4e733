import type { TalosOperation } from '../../../../api/v1alpha1/index.ts';
import type { SimMachine } from '../../../../internal/simulator/machine.ts';
import type { Mint } from '../../../../internal/simulator/mint.ts';
import type { World } from '../../../../internal/simulator/world.ts';
import type { SecretsBundle } from '../../../../pkg/bundle/index.ts';
import type { CallLog, Request } from '../../ports/call-log.ts';
import type { SimStore } from '../../ports/store.ts';

/** Everything that an outcome check may read: the simulated cluster, the store, and Ichor's requests and reports. */
export interface Scene {
  readonly world: World<Mint>;
  readonly store: SimStore;
  readonly log: CallLog;
  /** The bundle before the operation. */
  readonly before: SecretsBundle;
  /** The operation as it was last stored, even if it has been deleted since. */
  readonly latest: TalosOperation;
}

/** Checks one invariant during one run, and may keep state. Each method returns a violation message, or `undefined`. */
export interface Check<M = Scene> {
  readonly property: string;
  /** Checks the current state. Called after every event and reconcile, and before the `sends` and `wrote` hooks. */
  check?(moment: M): string | undefined;
  /** Called when Ichor sends a mutating call to a node, whether or not the call arrives. */
  sends?(moment: M, request: Request): string | undefined;
  /** Called after each write by Ichor to the store. That write is the only change since the `check` hook last ran. */
  wrote?(moment: M): string | undefined;
  /** Called once, a minute after the run has ended. */
  end?(moment: M): string | undefined;
}

/** Whether a machine is part of the cluster: it exists, and has a Node. */
export function isMember(world: World, machine: SimMachine): boolean {
  return machine.node !== undefined && !world.lost.has(machine);
}

/**
 * The checks' grace time. Ichor cannot react instantly, so it is responsible only for state that is older than this.
 */
export const BLIND_MS = 10_000;

/**
 * Returns a filter for violations. It passes a violation on only if one has persisted for the last `BLIND_MS`. The
 * cluster changes only between two calls of the filter, so each state counts until the next call.
 */
export function lasting<K = void>(): (world: World, objection: string | undefined, key: K) => string | undefined {
  const since = new Map<K, number>();
  return (world, objection, key) => {
    const now = world.clock.monotonic();
    if (objection === undefined) since.set(key, Number.POSITIVE_INFINITY);
    else since.set(key, Math.min(since.get(key) ?? Number.NEGATIVE_INFINITY, now));
    return now - (since.get(key) ?? now) >= BLIND_MS ? objection : undefined;
  };
}
