import { isJoinTarget, JOIN_TARGETS, type JoinTarget, TARGETS } from '../../../api/v1alpha1/index.ts';
import { type EncryptionLayout, isLocalKey } from '../../../pkg/machineconfig/index.ts';
import { ciphersOf, includesCipher } from '../keys/adopt.ts';
import { layoutAt, POSITIONS, type Position, type Route } from '../keys/route.ts';
import type { History, SecretChange, Values } from './changes.ts';

/** The secrets that a control plane needs to rejoin the nodes of a rotation that has records but no operation. */
export interface Progress {
  /** `Before` after an abort, and `Dropping` after the rotation has completed. */
  readonly stage: 'Before' | 'Issuing' | 'Dropping';
  /** The join secrets whose new values are in use. An abort keeps those that reached a node. */
  readonly join: readonly JoinTarget[];
}

/** The entries of a history that lead to one of these new secrets. */
export function changesTo(history: History, pending: Values): SecretChange[] {
  return history.filter(({ target, to }) => pending[target] === to);
}

/**
 * How far the rotation to the `pending` secrets got. If the history does not show its end, the result is Issuing, which
 * works with nodes at any stage from Accepting to Dropping.
 */
export function progressOf(history: History, pending: Values): Progress {
  const own = changesTo(history, pending);
  // An abandoned secret may have been tried again, so only the last attempt counts.
  const last = TARGETS.flatMap((target) => own.findLast((each) => each.target === target) ?? []);
  const outcomes = last.filter(({ target }) => !isJoinTarget(target)).map(({ outcome }) => outcome);
  const isAbandoned = (target: JoinTarget): boolean =>
    last.some((each) => each.target === target && each.outcome === 'abandoned');
  const join = JOIN_TARGETS.filter((target) => pending[target] !== undefined && !isAbandoned(target));
  if (outcomes.includes('completed')) return { stage: 'Dropping', join };
  return { stage: outcomes.includes('abandoned') && !outcomes.includes('replaced') ? 'Before' : 'Issuing', join };
}

/** The step of a key rotation that belongs to this stage. */
export function positionAt(stage: Progress['stage']): Position {
  return ({ Before: 'Before', Issuing: 'Promote', Dropping: 'RemoveTemporaryName' } as const)[stage];
}

/**
 * The step whose config has the most keys of `needed`, which are those of a snapshot. The new key may take the old one's
 * name, so no single step reads the snapshots from both before and after a rotation.
 */
export function positionThatReads(route: Route, stage: Progress['stage'], needed: EncryptionLayout): Position {
  const keys = ciphersOf(needed).filter(isLocalKey);
  const missingAt = (position: Position): number =>
    keys.filter((key) => !includesCipher(ciphersOf(layoutAt(route, position)), key)).length;
  const switched = POSITIONS.slice(POSITIONS.indexOf('Promote'), route.length);
  return switched.reduce((best, each) => (missingAt(each) < missingAt(best) ? each : best), positionAt(stage));
}
