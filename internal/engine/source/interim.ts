import type { Target } from '../../../api/v1alpha1/index.ts';
import { differingTargets, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { ClusterState } from '../ports.ts';

/**
 * Whether the cluster must first rotate to generated secrets, and only then to `source`. A rotation whose store was
 * lost may have switched to a secret of `source` without removing the old secret. Ichor removes that old secret only
 * when it replaces the one in use, so two rotations are needed.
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
