import type { Resource } from '../../api/v1alpha1/resources/index.ts';
import type { Objects } from '../store/kubernetes/index.ts';

/** Adds or removes one finalizer on exactly this version of an object. */
export async function setFinalizer<T extends Resource>(
  objects: Objects<T>,
  object: T,
  finalizer: string,
  isWanted: boolean,
): Promise<T> {
  const { finalizers: present = [], deletionTimestamp } = object.metadata;
  // Kubernetes accepts no new finalizer on an object that is being deleted.
  if (present.includes(finalizer) === isWanted || (isWanted && deletionTimestamp !== undefined)) return object;
  const finalizers = isWanted ? [...present, finalizer] : present.filter((each) => each !== finalizer);
  return objects.patch(object, { metadata: { finalizers } });
}
