import type { Target } from '../../../api/v1alpha1/index.ts';
import { type History, mergeChanges } from './changes.ts';
import { isOlderThanAny, relation, replacementOf } from './order.ts';

/** One secret, as the store and the control planes have it. */
export interface Comparison {
  readonly target: Target;
  readonly stored: string;
  /** Whether a list of leaked secrets, which may be forged, says that the store's value was revoked. */
  readonly isRevoked: boolean;
  /** Whether the store has an unfinished rotation of this secret. */
  readonly isRotating: boolean;
  readonly controlPlanes: number;
  /** How many control planes were read and have a value that the store holds. */
  readonly matching: number;
  /** The value of each control plane that has one which the store does not hold. */
  readonly differences: readonly string[];
}

/** The two copies of the history of secret changes: the store's own, and the one published in the cluster. */
export interface Histories {
  readonly own: History;
  /** The cluster's copy, which may be forged. */
  readonly published: History;
}

/**
 * - `current`: the store is right. A control plane that differs has drifted.
 * - `outdated`: the cluster has moved on from the store's value.
 * - `unordered`: they differ, and nothing proves which one is right.
 * - `revived`: both are back on a value that a rotation has replaced.
 */
export type Verdict = 'current' | 'outdated' | 'unordered' | 'revived';

/**
 * Whether the store may give its value of a secret to the nodes. Only its own history can prove that, and nothing
 * overrules such a proof. Where it has none, the cluster's records can stop it.
 */
export function verdictOf({ own, published }: Histories, comparison: Comparison): Verdict {
  const { target, stored, isRevoked, isRotating, controlPlanes, matching, differences } = comparison;
  const all = mergeChanges(own, published);
  const isMost = (count: number): boolean => count * 2 > controlPlanes;
  const isReplacedIn = (history: History): boolean =>
    !isRotating && replacementOf(history, target, stored) !== undefined;
  if (isOlderThanAny(own, target, stored, differences) || (isReplacedIn(own) && !isMost(matching))) return 'outdated';

  const unproved = differences.filter((value) => relation(own, target, stored, value) === 'unknown');
  const isAheadByCopy = isOlderThanAny(all, target, stored, unproved);
  if (unproved.length > 0 && isMost(differences.length))
    return isAheadByCopy || (isRevoked && !isRotating) ? 'outdated' : 'unordered';
  if (isAheadByCopy) return 'unordered';
  return isMost(matching) && (isReplacedIn(own) || isReplacedIn(all)) ? 'revived' : 'current';
}
