import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import type { Asking } from './admission/facts.ts';
import type { Resume } from './admission/move.ts';
import { checkAdmitted } from './admission/ways-out.ts';
import { changeSpec, findOperation, type SpecChange } from './operations.ts';

/** Pauses or resumes an operation, by default the active one. Idempotent. Errors: `not-found`, `refused`, `usage`. */
export async function setOperationPaused(
  cluster: Asking,
  asked: string | undefined,
  change: SpecChange & { readonly paused: boolean },
  knownNodes?: Resume['knownNodes'],
): Promise<TalosOperation> {
  const operation = await findOperation(cluster.store, asked);
  await checkAdmitted({ kind: 'resume', operation, change, knownNodes }, cluster);
  return changeSpec(cluster.store, operation.metadata.name, change, change.paused ? undefined : cluster.clock.now());
}
