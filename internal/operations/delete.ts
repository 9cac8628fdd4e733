import {
  isRepair,
  type JoinTarget,
  operationAbandonable,
  REASONS,
  type TalosOperation,
} from '../../api/v1alpha1/index.ts';
import { joinSecretsOf } from '../../pkg/bundle/index.ts';
import { joinFingerprints } from '../../pkg/pki/index.ts';
import { abandonableNow } from '../rotation/position.ts';
import { contextOf } from '../rotation/tracks.ts';
import type { ClusterStore } from '../store/index.ts';
import type { ClusterView } from './cluster-view.ts';
import { OperationError } from './error.ts';
import { findOperation, isUnderWay } from './operations.ts';

/** Errors: `refused` if the operation is past its point of no return. */
export function checkDeletable(operation: TalosOperation): void {
  const { metadata, status } = operation;
  const { abandonable, why } = operationAbandonable(operation);
  if (!isUnderWay(operation) || abandonable || status.stage === 'Done') return;
  throw new OperationError(
    'refused',
    `${metadata.name} is in stage ${status.stage}, past its point of no return: ${why}`,
    status.reason === 'RecordLost'
      ? REASONS.RecordLost
      : 'Finish the rotation. You can delete the operation after it completes.',
  );
}

/** Whether an abort is possible by the nodes, which are ahead of a copied store. Nothing if they cannot be read. */
export async function abandonableByNodes(
  operation: TalosOperation,
  view: ClusterView,
): Promise<ReturnType<typeof abandonableNow> | undefined> {
  if (operation.status.stage === 'Done' || isRepair(operation.spec)) return undefined;
  const observation = await view.observe(operation).catch(() => undefined);
  return observation && abandonableNow(contextOf(observation));
}

/** Errors: `refused` if the nodes are past the point of no return. `resume` is the command that continues the operation. */
export async function checkNodesAllowAbort(
  operation: TalosOperation,
  view: ClusterView,
  resume: string,
): Promise<void> {
  const { metadata, status } = operation;
  const found = await abandonableByNodes(operation, view);
  if (found === undefined || found.abandonable) return;
  const { why, stage } = found;
  throw new OperationError(
    'refused',
    `${metadata.name} is stored in stage ${status.stage}, but the nodes have reached ${stage}, past the point of no return: ${why}`,
    `This copy of the directory is out of date. Use the current one, or bring this one up to date with: ${resume}\nNothing was changed.`,
  );
}

/**
 * Deletes a finished operation, or marks an active one so that whoever runs it rolls it back.
 * Errors: `not-found`, `refused` past the point of no return.
 */
export async function requestDeletion(store: ClusterStore, name: string): Promise<'deleted' | 'marked'> {
  checkDeletable(await findOperation(store, name));
  const marked = await store.deleteOperation(name);
  return marked === undefined || marked.metadata.finalizers.length === 0 ? 'deleted' : 'marked';
}

/** The secrets that an aborted operation has replaced in the bundle. */
export async function keptByAbort(store: ClusterStore, { status }: TalosOperation): Promise<JoinTarget[]> {
  const held = joinFingerprints(joinSecretsOf((await store.readState()).bundle));
  return (status.joinRotation?.secrets ?? []).filter((each) => held[each.name] === each.new).map(({ name }) => name);
}
