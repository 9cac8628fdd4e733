import { keyTargetsOf, rotationTargetsOf, type Target } from '../../../../api/v1alpha1/index.ts';
import type { Scenario } from '../run.ts';

/** Every secret that a scenario rotates. */
export function rotatedBy({ spec, targets }: Scenario): readonly Target[] {
  if (spec?.type === 'Rotation') return rotationTargetsOf(spec.rotation);
  return spec?.type === 'KeyRotation' ? keyTargetsOf(spec.keyRotation) : targets;
}
