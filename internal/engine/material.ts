import {
  CA_TARGETS,
  type CaTarget,
  isCaTarget,
  isRepair,
  type TalosOperation,
  targetsOfOperation,
} from '../../api/v1alpha1/index.ts';
import { caOf } from '../../pkg/bundle/index.ts';
import { type CertificateAndKey, lintRotation, PkiError, successorAlgorithm } from '../../pkg/pki/index.ts';
import type { StoreObservation, TargetMaterial } from '../rotation/observation.ts';
import { LEGACY_OWNER } from '../rotation/repair/model.ts';
import { straysOf } from '../store/lost-rotation.ts';
import type { ClusterState } from './ports.ts';

/** A CA that is being replaced: its old and new certificate, each with its private key. */
export interface CaChange {
  readonly target: CaTarget;
  readonly old: CertificateAndKey;
  readonly new: CertificateAndKey;
}

/**
 * The CAs that the rotation record replaces. Each new CA comes from the record, and each old one from the bundle that
 * held it.
 */
export function changesOf(state: ClusterState): readonly CaChange[] {
  const known = changes.get(state);
  if (known !== undefined) return known;
  const found = findChanges(state);
  changes.set(state, found);
  return found;
}

/** Cached per cluster state, because each observation needs the changes a dozen times for every node. */
const changes = new WeakMap<ClusterState, readonly CaChange[]>();

function findChanges({ record, bundle, previous }: ClusterState): CaChange[] {
  if (record === undefined) return [];
  return CA_TARGETS.flatMap((target) => {
    const next = record.targets[target];
    if (next === undefined) return [];
    const held = caOf(bundle, target);
    const old =
      held.certificate.fingerprint === next.certificate.fingerprint && previous !== undefined
        ? caOf(previous, target)
        : held;
    return [{ target, old, new: next }];
  });
}

/** Whether the bundle holds the new CA of every target. */
export function isBundleReplaced(state: ClusterState): boolean {
  const changes = changesOf(state);
  return (
    changes.length > 0 &&
    changes.every(
      (change) => caOf(state.bundle, change.target).certificate.fingerprint === change.new.certificate.fingerprint,
    )
  );
}

/**
 * The UIDs of the operations whose cordons this operation may remove: its own and, if it resumes the record of a
 * force-deleted operation, that operation's.
 */
export function ownersOf(
  { record, lost }: Pick<ClusterState, 'record' | 'lost'>,
  { metadata, spec }: TalosOperation,
): readonly string[] {
  if (isRepair(spec)) return [metadata.uid, LEGACY_OWNER];
  return [...new Set([metadata.uid, record?.operation ?? metadata.uid, ...(lost?.owners ?? [])])];
}

/** Summarizes the stored bundle and rotation record for an observation of the cluster. */
export function observeStore(
  state: ClusterState,
  options: { now: number; operation: TalosOperation; otherOperations: readonly string[] },
): StoreObservation {
  const [, adoptedFrom] = state.record === undefined ? [] : ownersOf({ record: state.record }, options.operation);
  const changes = changesOf(state);
  const material: Partial<Record<CaTarget, TargetMaterial>> = {};
  for (const { target, old, new: next } of changes) {
    const acceptedBy = state.record?.acceptedBy?.[target];
    material[target] = { old: old.certificate, new: next.certificate, ...(acceptedBy && { acceptedBy }) };
  }
  return {
    material: state.record === undefined ? undefined : material,
    ...(adoptedFrom !== undefined && { adoptedFrom }),
    ...(state.lost && { strays: straysOf(state.lost), lostTargets: state.lost.targets }),
    bundleReplaced: isBundleReplaced(state),
    problems: isBundleReplaced(state)
      ? []
      : [...withoutSuccessor(state, options.operation), ...problemsOf(state, changes, options.now)],
    otherOperations: options.otherOperations,
  };
}

/** Returns an error message for each target CA whose replacement Ichor would have to generate, but cannot. */
function withoutSuccessor({ bundle, record }: ClusterState, operation: TalosOperation): string[] {
  if (record !== undefined || operation.spec.rotation?.to !== undefined) return [];
  return targetsOfOperation(operation)
    .filter(isCaTarget)
    .flatMap((target) => {
      try {
        successorAlgorithm(caOf(bundle, target).certificate);
        return [];
      } catch (error) {
        if (error instanceof PkiError) return `the ${target} CA: ${error.message}. Rotate it to a bundle of your own`;
        throw error;
      }
    });
}

/**
 * Checks the CAs for problems. The result is cached for a minute, because the checks parse every key and only the
 * passing of time can change the result for the same CAs.
 */
function problemsOf(state: ClusterState, changes: readonly CaChange[], now: number): readonly string[] {
  if (state.record === undefined) return [];
  const key = `${Math.floor(now / 60_000)} ${changes.map((change) => change.old.certificate.fingerprint).join(' ')}`;
  const kept = linted.get(state.record);
  if (kept?.key === key) return kept.problems;
  const problems = lintRotation(changes, { now }).map((problem) => problem.message);
  linted.set(state.record, { key, problems });
  return problems;
}

/** Cached per rotation record object. A store returns a new object when the record's file changes. */
const linted = new WeakMap<object, { readonly key: string; readonly problems: readonly string[] }>();
