import {
  type OperationSpec,
  operationAbandonable,
  type TalosOperation,
  tracksOf,
} from '../../../api/v1alpha1/index.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import type { ClusterStore } from '../../store/index.ts';
import { revisionOf } from '../policy/leak.ts';

// The operation ahead of a leak response runs with options that the response implies. They are derived on every read
// and never stored, because that operation's spec may belong to a GitOps tool, which would undo them.

type Operations = Pick<ClusterStore, 'listOperations'>;

/** How the status message of a response begins once it has been admitted behind this operation. */
export function admittedBehind(ahead: TalosOperation): string {
  return `waiting for operation ${ahead.metadata.name}. `;
}

/** The response to a leak that has been admitted, and waits for this operation to end. */
export async function hurryingResponse(store: Operations, ahead: TalosOperation): Promise<TalosOperation | undefined> {
  if (isLeakResponse(ahead) || revisionOf(ahead) !== undefined) return undefined;
  return (await store.listOperations()).find((each) => {
    const { metadata, spec, status } = each;
    const isAdmitted = status.reason === 'ForeignOperation' && status.message.startsWith(admittedBehind(ahead));
    return isLeakResponse(each) && isAdmitted && !spec.paused && metadata.deletionTimestamp === undefined;
  });
}

/** The operation as the engine runs it. */
export async function asHurried(store: Operations, operation: TalosOperation): Promise<TalosOperation> {
  const response = await hurryingResponse(store, operation);
  if (response === undefined) return operation;
  const { spec } = operation;
  const finishes = !operationAbandonable(operation).abandonable;
  return { ...operation, spec: { ...spec, ...inherited(spec, response.spec), ...(finishes && withoutWaits(spec)) } };
}

/** The response's choices about nodes also apply to the operation that it waits for. */
function inherited(spec: OperationSpec, given: OperationSpec): Partial<OperationSpec> {
  const { excludeNodes, drain, rebootMode, unreachableEndpoints, evacuationHook, workerBatchSize } = given;
  const choices = { drain, rebootMode, unreachableEndpoints, evacuationHook, workerBatchSize };
  return {
    paused: false,
    previousBundle: 'Remove',
    ...Object.fromEntries(Object.entries(choices).filter(([, value]) => value !== undefined)),
    ...(excludeNodes && { excludeNodes: [...new Set([...(spec.excludeNodes ?? []), ...excludeNodes])] }),
  };
}

/** The options with which an operation finishes without waiting for people, clients or tokens. */
function withoutWaits(spec: OperationSpec): Partial<OperationSpec> {
  const hasKeys = tracksOf(spec).includes('keys');
  return {
    ...(spec.waitForClientsSeconds && { waitForClientsSeconds: 0 }),
    ...(hasKeys && {
      keyRotation: { ...spec.keyRotation, oldTokens: 'Invalidate', awaitApproval: false, tokenOverlapSeconds: 0 },
    }),
    // Pods whose tokens become invalid need a restart.
    ...(hasKeys && spec.restartWorkloads === 'System' && { restartWorkloads: 'Rolling' }),
  };
}
