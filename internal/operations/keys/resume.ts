import {
  isAtLeast,
  type KeyRotationSpec,
  type KeyTarget,
  keyTargetsOf,
  type TalosOperation,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import { routeRequest } from '../../rotation/keys/route.ts';
import { OperationError } from '../error.ts';
import { activityOf, isResumedBy, resumeCommand } from '../operations.ts';

/** The key spec of an active operation with the user's changes. Errors: `refused` for a change that it cannot take. */
export function resumedKeySpec(
  operation: TalosOperation,
  { targets, rewrite, ...given }: KeyRotationSpec,
): KeyRotationSpec {
  const { metadata, spec, status } = operation;
  const active = targetsOfOperation(operation).join(', ');
  const isOwn = isResumedBy(operation, 'cluster rotate-key');
  if (!isOwn || (targets !== undefined && keyTargetsOf({ targets }).join(', ') !== active)) {
    throw new OperationError(
      'refused',
      `operation ${metadata.name} is already ${activityOf(operation)}`,
      `Finish it first: run ${resumeCommand(operation)}${isOwn ? ' without --key or --all' : ''}.`,
    );
  }
  const current = spec.keyRotation ?? {};
  const { kms: _kms, ...local } = current;
  const { keyName: _keyName, ...unnamed } = current;
  // No flag unsets a field, so a change of provider drops the one that the new provider cannot have.
  const kept = given.provider === 'kms' ? unnamed : local;
  const next = {
    ...(given.provider === undefined ? current : kept),
    ...given,
    ...(rewrite && { rewrite: { ...current.rewrite, ...rewrite } }),
  };
  if (!isAtLeast(status.stage, 'Issuing') || routeRequest(next) === routeRequest(current)) return next;
  throw new OperationError(
    'refused',
    `operation ${metadata.name} already uses its new key, so the provider, name and resources can no longer change`,
    'Resume it without those options, then start another rotation.',
  );
}

/** When the least recently rotated of these keys was rotated, in milliseconds since the epoch; 0 if no operation shows it. */
export function lastRotatedAt(operations: readonly TalosOperation[], targets: readonly KeyTarget[]): number {
  const timesOf = (target: KeyTarget): number[] =>
    operations.flatMap(({ status: { completedAt, keyRotation } }) =>
      completedAt !== undefined && keyRotation?.targets.includes(target) ? [Date.parse(completedAt)] : [],
    );
  return Math.min(...targets.map((target) => Math.max(0, ...timesOf(target))));
}
