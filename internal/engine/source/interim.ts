import type { Target } from '../../../api/v1alpha1/index.ts';
import { differingTargets, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { ClusterState } from '../ports.ts';

/**
 * Whether a rotation to `source` must go to generated secrets first. A lost rotation may have switched to a secret of
 * the source without removing the old one. Only replacing the secret in use removes that, so it takes two rotations.
 */
export function needsInterim(state: ClusterState, source: SecretsBundle, targets: readonly Target[]): boolean {
  const { bundle, previous = bundle, lost } = state;
  if (lost === undefined) return false;
  const differing = differingTargets(previous, source);
  const isInUse = (target: Target): boolean =>
    !differing.includes(target) || (target === 'etcd-encryption' && hasKeyOf(previous, source));
  return targets.some((target) => lost.targets.includes(target) && isInUse(target));
}

/** Whether a bundle has the encryption key of `source`. It may still differ by an aescbc key. */
export function hasKeyOf(bundle: SecretsBundle, source: SecretsBundle): boolean {
  const key = source.secretboxEncryptionSecret?.expose();
  return key !== undefined && key === bundle.secretboxEncryptionSecret?.expose();
}
