import { isDeepStrictEqual } from 'node:util';
import {
  API_VERSION,
  type CaTarget,
  type CommandText,
  isBeingAborted,
  type OperationSpec,
  pendingStatus,
  resumeArgs,
  type TalosOperation,
} from '../../api/v1alpha1/index.ts';
import { RESUMED_ANNOTATION } from '../../api/v1alpha1/nodes.ts';
import { countedAttempts } from '../rotation/drain/attempts.ts';
import { withdrawnFromSpec } from '../rotation/membership/approvals.ts';
import { isLeakResponse, isStoppedBeforeStart } from '../rotation/queue.ts';
import { DRAFT_UID } from '../rotation/remedies/remedy.ts';
import {
  type ClusterStore,
  isOperationName,
  type LockOwner,
  type OperationChange,
  StaleOperationError,
} from '../store/index.ts';
import { openOperations, readKnowledge } from '../store/knowledge.ts';
import { withEarlierWaivers } from './clients/waivers.ts';
import { OperationError } from './error.ts';

export { isStoppedBeforeStart, isUnderWay } from '../rotation/queue.ts';

/** The cluster's operation in progress. Two can have started only if a repair has interrupted a rotation. */
export async function operationUnderWay(store: ClusterStore): Promise<TalosOperation | undefined> {
  return (await openOperations(store))[0];
}

/** The response to a leak that is running or waiting. */
export async function openResponse(store: ClusterStore): Promise<TalosOperation | undefined> {
  return (await openOperations(store)).find(isLeakResponse);
}

/**
 * The operation that this one must wait for. For a stored operation, Pending ones are ignored, because the controller
 * decides their order.
 */
export async function operationAhead(
  store: ClusterStore,
  { metadata }: TalosOperation,
): Promise<TalosOperation | undefined> {
  if (metadata.uid === DRAFT_UID) return operationUnderWay(store);
  return (await openOperations(store)).find(
    (each) => each.metadata.uid !== metadata.uid && each.status.phase !== 'Pending',
  );
}

/** Whether an operation is in progress, or a deleted one left its record behind. */
export async function hasUnfinishedRotation(store: ClusterStore): Promise<boolean> {
  return (await readKnowledge(store)).isUnfinished;
}

/** The named operation. Without a name, the one in progress, or else the newest. Errors: `not-found`. */
export async function findOperation(store: ClusterStore, name: string | undefined): Promise<TalosOperation> {
  if (name !== undefined) {
    const found = isOperationName(name) ? await store.readOperation(name) : undefined;
    if (found !== undefined) return found;
    const names = (await store.listOperations()).map((each) => each.metadata.name);
    throw new OperationError(
      'not-found',
      `operation ${name} not found; existing operations: ${names.join(', ') || 'none'}`,
    );
  }
  const open = (await operationUnderWay(store)) ?? (await store.listOperations()).find(isStoppedBeforeStart);
  if (open !== undefined) return open;
  const newest = [...(await store.listOperations())].sort((a, b) =>
    a.metadata.creationTimestamp < b.metadata.creationTimestamp ? -1 : 1,
  );
  const last = newest.at(-1);
  if (last === undefined) throw new OperationError('not-found', 'this cluster has no operations');
  return last;
}

/** An operation's targets: those recorded when it started, or the requested ones if it has not started. */
export function targetsAskedFor({ spec, status }: Pick<TalosOperation, 'spec' | 'status'>): readonly CaTarget[] {
  const { targets } = status.caRotation;
  return targets.length > 0 ? targets : (spec.caRotation?.targets ?? []);
}

/** The spec fields that may change after an operation has started. */
export type SpecChange = NonNullable<OperationChange['spec']>;

/**
 * Updates an operation's spec. A process that is running the operation sees the change at its next reconcile. With
 * `resumedAt`, a person has asked for this, so a drain gets new attempts even if the spec stays the same.
 */
export async function changeSpec(
  store: ClusterStore,
  name: string,
  asked: SpecChange,
  resumedAt?: number,
): Promise<TalosOperation> {
  for (;;) {
    const operation = await findOperation(store, name);
    const given = withEarlierWaivers(asked, operation.spec);
    const change = { ...given, ...withdrawnFromSpec({ ...operation, spec: { ...operation.spec, ...given } }) };
    const spec = { ...operation.spec, ...change };
    const isResumed = resumedAt !== undefined && countedAttempts(operation).length > 0;
    if (!isResumed && isDeepStrictEqual(spec, operation.spec)) return operation;
    const resumed = isResumed && { annotations: { [RESUMED_ANNOTATION]: new Date(resumedAt).toISOString() } };
    try {
      return await store.updateOperation(operation, { spec: change, ...resumed });
    } catch (error) {
      // The engine updated the operation concurrently, so try again.
      if (!(error instanceof StaleOperationError)) throw error;
    }
  }
}

/** A name for a new operation: sorts by time, `rotate-ca-20261105-120000`. */
export function operationName(now: number, kind: string = 'rotate-ca', talosCluster?: string): string {
  // Prefix the cluster name, because clusters share a namespace. Truncate it to keep the name within 63 characters.
  const prefix = talosCluster === undefined ? kind : `${talosCluster.slice(0, 36)}-${kind}`;
  const digits = new Date(now).toISOString().replaceAll(/[-:]/g, '');
  return `${prefix}-${digits.slice(0, 8)}-${digits.slice(9, 15)}`;
}

/** Creates an operation without storing it. The plan shows what the engine would decide for it. */
export function draftOperation(spec: OperationSpec, now: number): TalosOperation {
  return {
    apiVersion: API_VERSION,
    kind: 'TalosOperation',
    metadata: {
      name: 'plan',
      uid: DRAFT_UID,
      generation: 1,
      resourceVersion: '0',
      creationTimestamp: new Date(now).toISOString(),
      finalizers: [],
      annotations: {},
    },
    spec,
    status: pendingStatus(),
  };
}

const SETTLE_ANNOTATION = 'ichor.maesh.dev/settle-seconds';

/** Records the `--settle` of a rehearsal, so that printed commands repeat it. It shortens no wait by itself. */
export function settleAnnotation(settleMs: number | undefined): Record<string, string> {
  return settleMs === undefined ? {} : { [SETTLE_ANNOTATION]: String(settleMs / 1_000) };
}

/** The command that resumes an operation. */
export function resumeCommand(
  { metadata, spec }: Pick<TalosOperation, 'metadata' | 'spec'>,
  commandText: CommandText = (args) => `ichor ${args.join(' ')}`,
): string {
  const seconds = Number(metadata.annotations[SETTLE_ANNOTATION]);
  return commandText([...resumeArgs(spec), ...(seconds > 0 ? ['--settle', `${seconds}s`] : [])]);
}

/** The command that continues an operation, or its abort. */
export function continueCommand(operation: TalosOperation): string {
  return isBeingAborted(operation) ? `ichor operation abort ${operation.metadata.name}` : resumeCommand(operation);
}

/** Who runs a cluster's operations: a process that locked its directory, or the controller replica that holds its Lease. */
export type Runner = LockOwner | { readonly controller: string | null };

/** Says which process or command continues an operation that is not blocked. */
export function nextOf(operation: TalosOperation, holder: Runner | undefined, options: string): string {
  const { metadata, spec } = operation;
  if (spec.paused) return `it is paused; resume it with ichor operation resume ${metadata.name}${options}`;
  if (holder !== undefined && 'controller' in holder) return 'the controller continues it';
  return holder === undefined
    ? `no process is running it, so run ${continueCommand(operation)}${options}`
    : `process ${holder.pid} on ${holder.host} continues it`;
}
