import type { JoinTarget, TalosOperation } from '../../api/v1alpha1/index.ts';
import { joinSecretsOf } from '../../pkg/bundle/index.ts';
import { joinFingerprints } from '../../pkg/pki/index.ts';
import { isUnderWay } from '../rotation/queue.ts';
import type { ClusterStore } from '../store/index.ts';
import { addLeaks, leaksIn } from '../store/leaked-secrets.ts';
import type { Asking } from './admission/facts.ts';
import { checkAdmitted } from './admission/ways-out.ts';
import { findOperation } from './operations.ts';
import { dropOperation, leftoverIn } from './recovery/leftovers.ts';

/**
 * Deletes a finished operation. An active one is marked for deletion, and the process that runs it rolls it back.
 * Errors: `not-found`, `refused` past the point of no return.
 */
export async function requestDeletion(cluster: Asking, name: string): Promise<'deleted' | 'marked'> {
  const { store } = cluster;
  const operation = await findOperation(store, name);
  await checkAdmitted({ kind: 'abort', operation }, cluster);
  if ((await leftoverIn(store))?.metadata.name === name) return dropOperation(store, operation).then(() => 'deleted');
  if (store.directory !== undefined && !isUnderWay(operation)) await addLeaks(store, leaksIn(operation));
  const marked = await store.deleteOperation(name);
  return marked === undefined || marked.metadata.finalizers.length === 0 ? 'deleted' : 'marked';
}

/** The join secrets whose new values stay in the bundle although the operation was aborted. */
export async function keptByAbort(store: ClusterStore, { status }: TalosOperation): Promise<JoinTarget[]> {
  const held = joinFingerprints(joinSecretsOf((await store.readState()).bundle));
  return (status.joinRotation?.secrets ?? []).filter((each) => held[each.name] === each.new).map(({ name }) => name);
}
