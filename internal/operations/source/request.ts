import { secretsFingerprint } from '../../../pkg/bundle/index.ts';
import type { ClusterStore } from '../../store/index.ts';
import type { RotationRequest } from '../request.ts';
import { type Source, targetsFromSource } from './targets.ts';

/** The request to rotate to a source, or nothing if the cluster's bundle already has the secrets that were asked for. */
export async function withSource(
  store: ClusterStore,
  request: RotationRequest,
  { bundle, ...origin }: Source,
): Promise<RotationRequest | undefined> {
  const asked = { ...request.rotation, targets: [...(request.targets ?? [])] };
  const targets = targetsFromSource(await store.readState(), bundle, asked);
  if (targets.length === 0) return undefined;
  const to = { ...origin, fingerprint: secretsFingerprint(bundle) };
  return { ...request, targets, source: bundle, rotation: { ...request.rotation, to } };
}
