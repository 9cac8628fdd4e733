import {
  type OperationSpec,
  operationAbandonable,
  subjectOf,
  type TalosOperation,
  tracksOf,
} from '../../../api/v1alpha1/index.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { HURRIED_ANNOTATION } from '../../rotation/workloads/restart.ts';
import type { ClusterStore } from '../../store/index.ts';
import { revisionOf } from '../policy/leak.ts';

// While a leak response (a `--compromised` rotation) waits, the operation ahead of it runs with overrides that end it
// sooner. They are applied on every read and never stored, because a GitOps tool may own that spec and undo them.

type Operations = Pick<ClusterStore, 'listOperations'>;

/** The leak response that has passed its start checks and waits for `ahead` to end, if there is one. */
export async function hurryingResponse(store: Operations, ahead: TalosOperation): Promise<TalosOperation | undefined> {
  if (isLeakResponse(ahead) || revisionOf(ahead) !== undefined) return undefined;
  return (await store.listOperations()).find((each) => {
    const { metadata, spec, status } = each;
    const isAdmitted = status.reason === 'ForeignOperation' && subjectOf(status).admittedBehind === ahead.metadata.name;
    return isLeakResponse(each) && isAdmitted && !spec.paused && metadata.deletionTimestamp === undefined;
  });
}

/** The operation with the overrides that end it sooner if a leak response waits for it, and otherwise unchanged. */
export async function asHurried(store: Operations, operation: TalosOperation): Promise<TalosOperation> {
  const response = await hurryingResponse(store, operation);
  if (response === undefined) return operation;
  const { spec } = operation;
  const finishes = !operationAbandonable(operation).abandonable;
  const annotations = { ...operation.metadata.annotations, [HURRIED_ANNOTATION]: response.metadata.name };
  return {
    ...operation,
    metadata: { ...operation.metadata, annotations },
    spec: { ...spec, ...inherited(spec, response.spec), ...(finishes && withoutWaits(spec, response.spec)) },
  };
}

/** The options, such as excluded nodes and drain mode, that an operation takes from the leak response behind it. */
function inherited(spec: OperationSpec, given: OperationSpec): Partial<OperationSpec> {
  const { excludeNodes, drain, rebootMode, unreachableEndpoints, evacuationHook, workerBatchSize, ignoreStorage } =
    given;
  const choices = {
    drain,
    reboots: given.reboots,
    rebootMode,
    unreachableEndpoints,
    evacuationHook,
    workerBatchSize,
    ignoreStorage,
  };
  return {
    paused: false,
    previousBundle: 'Remove',
    // A response without a timeout has the default, not the longer one of the operation that delays it.
    drainTimeoutSeconds: given.drainTimeoutSeconds,
    ...Object.fromEntries(Object.entries(choices).filter(([, value]) => value !== undefined)),
    ...(given.skipWorkloads && { skipWorkloads: [...(spec.skipWorkloads ?? []), ...given.skipWorkloads] }),
    ...(excludeNodes && { excludeNodes: [...new Set([...(spec.excludeNodes ?? []), ...excludeNodes])] }),
  };
}

/** The options with which an operation finishes without waiting for people, clients or tokens. */
function withoutWaits(spec: OperationSpec, response: OperationSpec): Partial<OperationSpec> {
  const policy = response.restartWorkloads === 'Needed' ? 'Needed' : 'Rolling';
  const hasKeys = tracksOf(spec).includes('keys');
  return {
    ...(spec.waitForClientsSeconds && { waitForClientsSeconds: 0 }),
    ...(hasKeys && {
      keyRotation: { ...spec.keyRotation, oldTokens: 'Invalidate', awaitApproval: false, tokenOverlapSeconds: 0 },
    }),
    ...(spec.restartWorkloads === 'Wait' && { restartWorkloads: policy }),
    // Pods whose tokens become invalid need a restart, even those that the default leaves to their owner.
    ...(hasKeys && (spec.restartWorkloads ?? 'System') === 'System' && { restartWorkloads: policy }),
  };
}
