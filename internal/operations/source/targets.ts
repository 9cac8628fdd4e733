import { type RotationSource, type RotationSpec, rotationTargetsOf, type Target } from '../../../api/v1alpha1/index.ts';
import { differingTargets, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { ClusterState } from '../../store/index.ts';

/** A bundle to rotate to, and where it was read. */
export interface Source extends Omit<RotationSource, 'fingerprint'> {
  readonly bundle: SecretsBundle;
}

/**
 * The secrets that a rotation to `source` replaces: those that were asked for, or all, if they differ. After a leak none
 * is skipped, so that a secret which the source keeps is refused.
 */
export function targetsFromSource(
  { bundle, previous = bundle }: ClusterState,
  source: SecretsBundle,
  asked: RotationSpec,
): Target[] {
  const differing = differingTargets(previous, source);
  return rotationTargetsOf(asked).filter((target) => asked.compromised === true || differing.includes(target));
}
