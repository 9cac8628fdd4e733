import { type TalosOperation, type Target, targetsOfOperation } from '../../api/v1alpha1/index.ts';
import type { LeakedSecret } from '../../api/v1alpha1/leaked-secrets.ts';
import { knownLeaks, leakedInBundle } from '../engine/leaks/exposure.ts';
import { leakedTargets } from '../rotation/leaks.ts';
import { isLeakResponse } from '../rotation/queue.ts';
import { keyGuard } from '../store/directory/tracked-keys.ts';
import type { KeyGuard } from '../store/files/atomic-file.ts';
import { hasHadLeak } from '../store/leaked-secrets.ts';
import type { ClusterContext } from './cluster-view.ts';
import { draftOperation } from './operations.ts';
import { REPAIR } from './recovery/inspect.ts';

/** {@link hasHadLeak}, with the cluster's list if the cluster answers. */
export function hasLeakOnRecord({ store, view, clock }: ClusterContext): Promise<boolean> {
  return hasHadLeak(store, async (): Promise<LeakedSecret[]> => {
    const seen = await view.observe(draftOperation(REPAIR, clock.now())).catch(() => undefined);
    return seen === undefined ? [] : knownLeaks(store, view.session, seen.machines);
  });
}

/** The guard for the renewal of this cluster's credentials. */
export function guardAfterLeak(cluster: ClusterContext): KeyGuard {
  return keyGuard(() => hasLeakOnRecord(cluster));
}

/** The leaked secrets in the bundle that a leak response does not replace. An unreadable store clears none of them. */
export async function leakedOutside(store: ClusterContext['store'], operation: TalosOperation): Promise<Target[]> {
  if (!isLeakResponse(operation)) return [];
  const targets = targetsOfOperation(operation);
  const leaked = await leakedInBundle(store).catch(() => leakedTargets(targets));
  return leaked.filter((target) => !targets.includes(target));
}
