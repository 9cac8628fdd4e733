import { knownLeaks } from '../engine/leaks/exposure.ts';
import { keyGuard } from '../store/directory/tracked-keys.ts';
import type { KeyGuard } from '../store/files/atomic-file.ts';
import { readLeaks } from '../store/leaked-secrets.ts';
import type { ClusterContext } from './cluster-view.ts';
import { draftOperation } from './operations.ts';
import { REPAIR } from './recovery/inspect.ts';

/** Whether the store lists a leak, or the cluster does if it answers. A new import or a clone may have no list. */
export async function hasLeakOnRecord({ store, view, clock }: ClusterContext): Promise<boolean> {
  if ((await readLeaks(store)).length > 0) return true;
  const seen = await view.observe(draftOperation(REPAIR, clock.now())).catch(() => undefined);
  return seen !== undefined && (await knownLeaks(store, view.session, seen.machines)).length > 0;
}

/** The guard for this cluster's credentials. */
export function guardAfterLeak(cluster: ClusterContext): KeyGuard {
  return keyGuard(() => hasLeakOnRecord(cluster));
}

/** As {@link guardAfterLeak}, for a cluster that is down. */
export function guardByStore(store: Parameters<typeof readLeaks>[0]): KeyGuard {
  return keyGuard(async () => (await readLeaks(store)).length > 0);
}
