import {
  abandonableAt,
  isAtLeast,
  isJoinTarget,
  TARGETS,
  type TalosOperation,
  type Target,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import { ENCRYPTION, SIGNER } from '../keys/targets.ts';

/**
 * How far a change got. It is `replaced` from its point of no return. If two copies of a history disagree, the later
 * outcome in this list counts: an abort in one copy of a store does not undo what another copy finished.
 */
export const OUTCOMES = ['begun', 'abandoned', 'replaced', 'completed'] as const;

/** One change of a secret. It holds fingerprints only: for a CA, that of its certificate. */
export interface SecretChange {
  readonly target: Target;
  /** The old value's fingerprint. Absent if it is not known. */
  readonly from?: string | undefined;
  readonly to: string;
  readonly outcome: (typeof OUTCOMES)[number];
  /** The name of the operation. Empty if the change was worked out from other files. */
  readonly operation: string;
  readonly uid?: string | undefined;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly completedAt?: string | undefined;
}

/** The changes of a cluster's secrets, oldest first. */
export type History = readonly SecretChange[];

/** The fingerprint of each secret that a store or a node works with. */
export type Values = Readonly<Partial<Record<Target, string | undefined>>>;

/** The old and the new fingerprint of a secret. */
export interface Replacement {
  target: string;
  old?: string | undefined;
  new: string;
}

/** What an operation replaces, once its new secrets exist. */
export function replacementsOf({ metadata, status }: TalosOperation): Replacement[] {
  const { caRotation, keyRotation } = status;
  const migration = keyRotation?.history.find(({ operation }) => operation === metadata.name);
  return [
    ...caRotation.certificates.map((each) => ({ target: each.name, old: each.old, new: each.new })),
    ...(migration ? [{ target: ENCRYPTION, old: migration.from?.fingerprint, new: migration.to.fingerprint }] : []),
    ...(keyRotation?.serviceAccount ? [{ target: SIGNER, ...keyRotation.serviceAccount }] : []),
    ...(status.joinRotation?.secrets ?? []).map((each) => ({ target: each.name, old: each.old, new: each.new })),
  ];
}

/** The changes that the stored status of an operation shows. */
export function changesIn(operation: TalosOperation): SecretChange[] {
  const { metadata, spec, status } = operation;
  if (status.stage === 'Pending' || keepsKey(spec)) return [];
  // No change is final in Accepting: join secrets still change node by node, and a KubeSpan trial can still roll back.
  const isFinal = (target: Target): boolean =>
    isAtLeast(status.stage, 'AwaitingCredentials') &&
    !abandonableAt(status.stage, isJoinTarget(target) ? [target] : targetsOfOperation(operation)).abandonable;
  return asChanges(replacementsOf(operation), (target) => ({
    outcome: status.stage === 'Done' ? 'completed' : isFinal(target) ? 'replaced' : 'begun',
    operation: metadata.name,
    uid: metadata.uid,
    startedAt: metadata.creationTimestamp,
    ...(status.completedAt !== undefined && { completedAt: status.completedAt }),
  }));
}

/** Converts pairs of old and new fingerprints to history entries. `rest` supplies the other fields. */
export function asChanges(
  replacements: readonly Replacement[],
  rest: (target: Target) => Omit<SecretChange, 'target' | 'from' | 'to'>,
): SecretChange[] {
  return TARGETS.flatMap((target) =>
    replacements
      .filter((each) => each.target === target)
      .map(({ old, new: to }) => ({ target, ...(old !== undefined && { from: old }), to, ...rest(target) })),
  );
}

/** A change that no operation recorded, and that therefore has no date. */
export function undated(
  target: Target,
  from: string | undefined,
  to: string,
  outcome: SecretChange['outcome'],
): SecretChange {
  const startedAt = new Date(0).toISOString();
  return { target, ...(from !== undefined && { from }), to, outcome, operation: '', startedAt };
}

/** An ID that is the same for all history entries of one change, whatever their outcome. */
export function changeId({ target, from, to, uid, operation }: SecretChange): string {
  return [target, from, to, uid ?? operation].join(' ');
}

/** Merges several histories. For each change it keeps the entry that got furthest, or the first one on a tie. */
export function mergeChanges(...histories: readonly History[]): SecretChange[] {
  const merged = new Map<string, SecretChange>();
  for (const change of histories.flat()) {
    const id = changeId(change);
    const known = merged.get(id);
    if (known === undefined || OUTCOMES.indexOf(change.outcome) > OUTCOMES.indexOf(known.outcome))
      merged.set(id, change);
  }
  return [...merged.values()].sort((a, b) => Date.parse(a.startedAt) - Date.parse(b.startedAt));
}

/** The newest changes of each secret. */
export function newestChanges(history: History, perTarget: number): SecretChange[] {
  const kept = new Set(
    [...Map.groupBy(history, ({ target }) => target).values()].flatMap((group) => group.slice(-perTarget)),
  );
  return history.filter((change) => kept.has(change));
}
