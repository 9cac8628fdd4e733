import type { SimStore } from '../ports/store.ts';
import type { Aim } from './call-classes.ts';
import type { Happening } from './happenings.ts';

/**
 * The steps after which a fault can be injected. After each, Ichor relies on something that it has just done or seen.
 */
export const AMBUSH_POINTS = ['stop', 'marker', 'apply', 'verification', 'last-verification', 'bundle'] as const;

/** Faults that are injected just after a chosen step of the rotation, which random timing would rarely hit. */
export interface Ambush {
  readonly after: (typeof AMBUSH_POINTS)[number];
  /** The number of matching steps to skip first. */
  readonly skip: number;
  /** Whether the process dies before its next call. */
  readonly kills: boolean;
  /** The events to inject. Their times are relative to the step. */
  readonly happenings: readonly Happening[];
  /** A second set of faults. Its steps are counted from when this set is injected. */
  readonly next?: Ambush;
}

/**
 * Returns a hook that runs before each mutating call. Once the rotation has passed the step that `ambush` names, the
 * hook passes the ambush's events to `spring`, which injects them.
 */
export function aimAt(ambush: Ambush, store: SimStore, spring: (happenings: readonly Happening[]) => void): Aim {
  const { after, skip, kills, happenings } = ambush;
  let next: Aim | undefined;
  const seen = new Set<unknown>([undefined]);
  const { document } = store;
  let previous = '';
  let calls = 0;
  /** Returns a value that changes each time a step of this kind occurs. */
  function step(): unknown {
    const [{ status } = { status: undefined }] = store.operations.values();
    if (after === 'marker') return status?.caRotation.etcdRebootBootID;
    if (after === 'last-verification') return status?.keyRotation?.verifiedAt;
    if (after === 'verification') return status?.stage === 'Pending' ? undefined : status?.stage;
    if (after === 'bundle') return store.document === document ? undefined : store.document;
    return previous.startsWith(after === 'stop' ? 'Restart kube-apiserver' : 'ApplyConfiguration') ? calls : undefined;
  }
  return (target) => {
    if (next !== undefined) return next(target);
    const value = step();
    [previous, calls] = [target.call, calls + 1];
    if (seen.has(value) || seen.add(value).size !== skip + 2) return undefined;
    spring(happenings);
    next = ambush.next && aimAt(ambush.next, store, spring);
    return kills ? 'crash-before' : undefined;
  };
}
