import { TARGETS, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { isKubeError } from '../../../pkg/kube/index.ts';
import { secretsInBundle } from '../../engine/leaks/held.ts';
import { recordLeak } from '../../engine/leaks/record.ts';
import { leakedAmong } from '../../rotation/leaks.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import type { ClusterStore } from '../../store/index.ts';
import { LEAKED_ANNOTATION, readLeaks } from '../../store/leaked-secrets.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { draftOperation } from '../operations.ts';
import { type RotationRequest, specOf } from '../request.ts';

/** Records the leak that a request declares, before its admission. Returns whether it listed any secret. */
export async function declareRequest(
  cluster: ClusterContext,
  request: RotationRequest,
  name: string,
): Promise<boolean> {
  if (!request.rotation?.compromised) return false;
  const draft = draftOperation(specOf(request), cluster.clock.now());
  // If the caller may not write the store's Secrets, the controller records the leak when it sees the operation.
  return recordLeak(cluster, { ...draft, metadata: { ...draft.metadata, name } }, request.source).catch(
    (error: unknown) => (isKubeError(error, 'forbidden') ? false : Promise.reject(error)),
  );
}

/** A request as it is declared if the bundle that it rotates to cannot be used. */
export function withUnreadSource(request: RotationRequest): RotationRequest {
  return { ...request, targets: request.targets ?? TARGETS, rotation: { ...request.rotation, to: {} } };
}

/** The annotation through which git carries a leak to every clone of a cluster directory. */
export async function leakAnnotation(
  store: ClusterStore,
  response: Pick<TalosOperation, 'spec'>,
  name: string,
): Promise<Record<string, string>> {
  if (store.directory === undefined || !isLeakResponse(response)) return {};
  const leaked = await readLeaks(store);
  const current = leakedAmong(leaked, secretsInBundle((await store.readState()).bundle));
  return {
    [LEAKED_ANNOTATION]: JSON.stringify(leaked.filter((each) => each.operation === name || current.includes(each))),
  };
}
