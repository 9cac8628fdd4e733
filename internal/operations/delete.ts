import {
  type Abandonable,
  isRepair,
  type JoinTarget,
  type OperationStage,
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
import { findOperation, isUnderWay, resumeCommand } from './operations.ts';

/**
 * Whether an abort is still possible. With a view, the nodes are asked too, because they are ahead of a copied store.
 * If they cannot be read, the stored stage decides.
 */
export async function abortability(
  operation: TalosOperation,
  view?: ClusterView,
): Promise<Abandonable & { readonly stage: OperationStage }> {
  const stored = { ...operationAbandonable(operation), stage: operation.status.stage };
  if (!stored.abandonable || isRepair(operation.spec)) return stored;
  const observation = await view?.observe(operation).catch(() => undefined);
  return observation ? abandonableNow(contextOf(observation)) : stored;
}

/** Errors: `refused` if it is too late for an abort. `resume` is the command that continues the operation. */
export function checkDeletable(
  operation: TalosOperation,
  { abandonable, why, stage }: Awaited<ReturnType<typeof abortability>>,
  resume: string = resumeCommand(operation),
): void {
  const { metadata, status } = operation;
  if (!isUnderWay(operation) || abandonable || status.stage === 'Done') return;
  if (stage !== status.stage) {
    throw new OperationError(
      'refused',
      `${metadata.name} is stored in stage ${status.stage}, but the nodes have reached ${stage}, past the point of no return: ${why}`,
      `This copy of the directory is out of date. Use the current one, or bring this one up to date with: ${resume}\nNothing was changed.`,
    );
  }
  throw new OperationError(
    'refused',
    `${metadata.name} is in stage ${stage}, past its point of no return: ${why}`,
    status.reason === 'RecordLost'
      ? REASONS.RecordLost
      : 'Finish the rotation. You can delete the operation after it completes.',
  );
}

/**
 * Deletes a finished operation, or marks an active one so that whoever runs it rolls it back.
 * Errors: `not-found`, `refused` past the point of no return.
 */
export async function requestDeletion(
  store: ClusterStore,
  name: string,
  view: ClusterView | undefined,
  resume?: string,
): Promise<'deleted' | 'marked'> {
  const operation = await findOperation(store, name);
  checkDeletable(operation, await abortability(operation, view), resume);
  const marked = await store.deleteOperation(name);
  return marked === undefined || marked.metadata.finalizers.length === 0 ? 'deleted' : 'marked';
}

/** The secrets that an aborted operation has replaced in the bundle. */
export async function keptByAbort(store: ClusterStore, { status }: TalosOperation): Promise<JoinTarget[]> {
  const held = joinFingerprints(joinSecretsOf((await store.readState()).bundle));
  return (status.joinRotation?.secrets ?? []).filter((each) => held[each.name] === each.new).map(({ name }) => name);
}
