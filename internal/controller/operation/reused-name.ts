import { type OperationResource, POLICY_LABEL } from '../../../api/v1alpha1/resources/index.ts';
import { readCompletion } from '../../store/cluster-history.ts';
import type { DocumentStore } from '../../store/index.ts';
import type { Obstacle } from './order.ts';

/** Refuses a new operation with the name of a completed one, as when a GitOps tool prunes and recreates a manifest. */
export async function reusedName(store: DocumentStore, { metadata }: OperationResource): Promise<Obstacle | undefined> {
  // A policy creates an operation only when a rotation is due, and may have lost count of its earlier ones.
  if (metadata.labels?.[POLICY_LABEL] !== undefined) return undefined;
  const earlier = await readCompletion(store, metadata.name);
  return (
    earlier && {
      reason: 'NameReused',
      message: `an operation named ${metadata.name} completed on this cluster at ${earlier.completedAt}; to rotate again, use another name`,
    }
  );
}
