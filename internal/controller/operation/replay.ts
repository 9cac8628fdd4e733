import { type OperationStatus, ROTATION_FINALIZER, rotationTargetsOf } from '../../../api/v1alpha1/index.ts';
import { type OperationResource, statusForResource, TALOS_OPERATION } from '../../../api/v1alpha1/resources/index.ts';
import { differingTargets, secretFingerprints, secretsFingerprint } from '../../../pkg/bundle/index.ts';
import { usedValues } from '../../rotation/history/order.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { readChanges } from '../../store/changes.ts';
import { readCompletion, type StoredCompletion } from '../../store/cluster-history.ts';
import { type KubernetesStore, objectsOf, openKubernetesStore } from '../../store/kubernetes/index.ts';
import type { ControllerContext } from '../context.ts';
import { setFinalizer } from '../finalizers.ts';
import { clusterOf } from '../informer.ts';
import { restoredStatus } from './restored.ts';

/**
 * Marks an operation that was refused for its name as Completed, if the store's own history has that name with its
 * targets. A leak response stays refused, because a name cannot tell a replay from a second leak.
 */
export async function completeReplay(
  { client, management }: ControllerContext,
  operation: OperationResource,
): Promise<boolean> {
  const { name, namespace, creationTimestamp } = operation.metadata;
  if (isLeakResponse(operation)) return false;
  const store = openKubernetesStore(management, clusterOf(operation));
  const completion = await readCompletion(store, name);
  const source = completion && (await spentSource(store, operation, completion));
  const status = source !== 'new' && restoredStatus(operation, completion, source);
  if (!status) return false;
  const message = `it completed at ${status.completedAt}, and was not run again. To rotate again, use another name`;
  const objects = objectsOf<OperationResource>(client, TALOS_OPERATION, namespace);
  const released = await setFinalizer(objects, operation, ROTATION_FINALIZER, false);
  await objects.replaceStatus(released, statusForResource({ ...status, message }, creationTimestamp));
  return true;
}

/** What a rotation to a supplied bundle took from it, or `new` if that now has a secret that the cluster never used. */
async function spentSource(
  store: KubernetesStore,
  { spec: { rotation } }: OperationResource,
  completion: StoredCompletion,
): Promise<OperationStatus['source'] | 'new'> {
  const source = rotation?.to?.secretRef && (await store.readSource(rotation.to.secretRef).catch(() => undefined));
  if (source === undefined) return undefined;
  const asked = rotationTargetsOf(rotation);
  const [used, values] = [usedValues(await readChanges(store, 'without-archive')), secretFingerprints(source)];
  const differing = differingTargets(source, (await store.readBundle()).bundle);
  if (differing.some((target) => asked.includes(target) && !used.has(values[target] ?? ''))) return 'new';
  return {
    fingerprint: secretsFingerprint(source),
    targets: asked.filter((each) => completion.targets.includes(each)),
  };
}
