import { rotationTargetsOf } from '../../../api/v1alpha1/index.ts';
import { secretsFingerprint } from '../../../pkg/bundle/index.ts';
import { needsInterim } from '../../engine/source/interim.ts';
import type { ClusterContext } from '../cluster-view.ts';
import type { RotationRequest } from '../request.ts';
import { type Source, targetsFromSource } from './targets.ts';

/** Adds the `--to` bundle to a rotation request. Returns nothing if the cluster already has the requested secrets. */
export async function withSource(
  { store, clock }: Pick<ClusterContext, 'store' | 'clock'>,
  request: RotationRequest,
  { bundle, ...origin }: Source,
): Promise<RotationRequest | undefined> {
  const asked = { ...request.rotation, targets: [...(request.targets ?? [])] };
  const state = await store.readState();
  const unfinished = rotationTargetsOf(asked).filter((target) => state.lost?.targets.includes(target));
  const targets = needsInterim(state, bundle, unfinished)
    ? unfinished
    : await targetsFromSource(store, bundle, asked, clock.now());
  if (targets.length === 0) return undefined;
  const to = { ...origin, fingerprint: secretsFingerprint(bundle) };
  return { ...request, targets, source: bundle, rotation: { ...request.rotation, to } };
}
