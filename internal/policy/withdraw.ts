import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import { firstCleanRevision } from './leaks.ts';
import type { PolicyObservation, Tracked } from './model.ts';
import type { Side } from './pair.ts';
import { bundlesOf, isSkipped, isUsedBy } from './revisions.ts';

/** Why a cluster of a pair must abort a key rotation that is not approved yet, or `undefined` if it need not. */
export function whyWithdrawn(observation: PolicyObservation, tracked: Tracked, side: Side): string | undefined {
  const { operation, cluster } = tracked;
  if (operation?.spec.keyRotation?.awaitApproval !== true || operation.metadata.deletionTimestamp) return undefined;
  const seeds = bundlesOf(observation);
  if (isSkipped(seeds, side.next)) return `a later revision replaces revision ${side.next}`;
  const isLoaded = operation.status.stage !== 'Pending';
  if (isLoaded && isUsedBy(side.peers, seeds, side.next)) return undefined;
  const queued = cluster.operations.find(isQueuedLeakResponse);
  if (queued !== undefined) return `${queued.metadata.name} responds to a leak and goes first`;
  // A Standby keeps a leaked key that it has loaded: the Active may start using that key before it learns of the leak.
  const mayDrop = cluster.side?.role === 'Active' || !isLoaded;
  return mayDrop && side.next < firstCleanRevision(observation)
    ? `a leak has retired revision ${side.next}`
    : undefined;
}

/** Whether an operation is a queued leak response. It gets the reason `ForeignOperation` once it passes its checks. */
function isQueuedLeakResponse({ metadata, spec, status }: TalosOperation): boolean {
  return (
    spec.rotation?.compromised === true &&
    !spec.paused &&
    status.reason === 'ForeignOperation' &&
    metadata.deletionTimestamp === undefined
  );
}
