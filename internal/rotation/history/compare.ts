import type { Target } from '../../../api/v1alpha1/index.ts';
import { type History, mergeChanges } from './changes.ts';
import { type Relation, relation, replacementOf } from './order.ts';

/** A control plane's value of a secret that differs from the store's value. */
export interface Difference {
  readonly value: string;
  /** Whether the value has leaked and a rotation has replaced it. */
  readonly isRevoked: boolean;
}

/** One secret, as the store and the control planes have it. */
export interface Comparison {
  readonly target: Target;
  readonly stored: Difference;
  /** Whether the store has an unfinished rotation of this secret. */
  readonly isRotating: boolean;
  readonly controlPlanes: number;
  /** How many control planes were read and have a value that the store holds. */
  readonly matching: number;
  /** One entry for each control plane whose value the store does not hold. */
  readonly differences: readonly Difference[];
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

/** Whether the store may give its value of a secret to the nodes. Only its own history can prove that. */
export function verdictOf({ own, published }: Histories, comparison: Comparison): Verdict {
  const { target, stored, isRotating, controlPlanes, matching, differences } = comparison;
  const all = mergeChanges(own, published);
  const isMost = (count: number): boolean => count * 2 > controlPlanes;
  const isReplacedIn = (history: History): boolean =>
    !isRotating && replacementOf(history, target, stored.value) !== undefined;
  const orders = (history: History): Relation[] =>
    differences.map(({ value, isRevoked }) =>
      isRevoked && !stored.isRevoked ? 'node-is-behind' : relation(history, target, stored.value, value),
    );
  const [proved, heard] = [orders(own), orders(all)];
  const isAheadByCopy = heard.some((order, index) => order === 'store-is-behind' && proved[index] === 'unknown');

  if (proved.includes('store-is-behind') || (isReplacedIn(own) && !isMost(matching))) return 'outdated';
  if (isMost(differences.length)) {
    if (stored.isRevoked || isAheadByCopy) return 'outdated';
    const isBehind = [...proved, ...heard].every((order) => order === 'node-is-behind');
    return isBehind && !isReplacedIn(all) ? 'current' : 'unordered';
  }
  if (isAheadByCopy) return 'unordered';
  return isMost(matching) && (isReplacedIn(own) || isReplacedIn(all)) ? 'revived' : 'current';
}
