import { type RotationSource, type RotationSpec, rotationTargetsOf, type Target } from '../../../api/v1alpha1/index.ts';
import { differingTargets, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { secretsInBundle } from '../../engine/leaks/held.ts';
import { targetsAfterLeak } from '../../rotation/leaks.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readLeaks } from '../../store/leaked-secrets.ts';

/** A bundle to rotate to, and where it was read. */
export interface Source extends Omit<RotationSource, 'fingerprint'> {
  readonly bundle: SecretsBundle;
}

/** The secrets that a rotation to `source` replaces: the requested ones (by default all) that differ from it. */
export async function targetsFromSource(
  store: ClusterStore,
  source: SecretsBundle,
  asked: RotationSpec,
  now: number,
): Promise<Target[]> {
  const { bundle, previous = bundle } = await store.readState();
  const differing = differingTargets(previous, source);
  const targets = rotationTargetsOf(asked);
  if (!asked.compromised) return targets.filter((target) => differing.includes(target));
  return targetsAfterLeak(
    { leaked: await readLeaks(store), bundle: secretsInBundle(previous), now },
    targets,
    differing,
  );
}
