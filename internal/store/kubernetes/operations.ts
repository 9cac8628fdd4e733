import { isDeepStrictEqual } from 'node:util';
import { ZodError } from 'zod';
import { ISSUED_ANNOTATION } from '../../../api/v1alpha1/clients.ts';
import {
  ACKNOWLEDGED_BY_ANNOTATION,
  HANDOFF_ANNOTATION,
  operationProblems,
  type Reason,
  ROTATION_FINALIZER,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import {
  CLUSTER_LABEL,
  COMPLETED_ANNOTATION,
  manifestType,
  type OperationResource,
  operationFromResource,
  POLICY_LABEL,
  RUN_ANNOTATIONS,
  specForResource,
  statusForResource,
  TALOS_OPERATION,
} from '../../../api/v1alpha1/resources/index.ts';
import { isKubeError, type KubeClient } from '../../../pkg/kube/index.ts';
import { isMapping } from '../../../pkg/yaml/index.ts';
import { routeRequest } from '../../rotation/keys/route.ts';
import { abortWarning } from '../../rotation/owner-steps/aborted-hand-off.ts';
import type { OwnerStep } from '../../rotation/owner-steps/step.ts';
import { isRefused, isUnderWay } from '../../rotation/queue.ts';
import { requireUnderstood, StaleOperationError, StoreError } from '../error.ts';
import type { ClusterStore, OperationChange } from '../store.ts';
import { closingAdvice, statusAdvice } from './advice.ts';
import { withConfirmingUser } from './confirming-user.ts';
import { withHealthCondition } from './health-conditions.ts';
import { listForCluster, type ObjectName, type Objects, objectsOf } from './objects.ts';

type OperationStore = Pick<
  ClusterStore,
  'listOperations' | 'listRejected' | 'readOperation' | 'createOperation' | 'updateOperation' | 'deleteOperation'
>;

/** The TalosOperations of one cluster. Those of other clusters in the namespace are invisible. */
export function operationStore(
  client: KubeClient,
  cluster: ObjectName,
  ownerSteps: (operation: TalosOperation) => Promise<OwnerStep[]>,
): OperationStore {
  const objects = objectsOf<OperationResource>(client, TALOS_OPERATION, cluster.namespace);

  async function readOperation(name: string): Promise<TalosOperation | undefined> {
    const resource = await objects.get(name);
    return resource?.spec.clusterRef.name === cluster.name ? parseOperation(resource) : undefined;
  }

  async function advise(operation: TalosOperation): Promise<string | undefined> {
    const { metadata, status } = operation;
    const steps = await ownerSteps(operation);
    const advice =
      statusAdvice(cluster, metadata.name, status, steps) ??
      (status.phase === 'Completed' ? closingAdvice(cluster, steps) : undefined);
    // Nothing asks before a deletion with kubectl, so the advice carries the warning, unless a remedy does.
    const isWarned = status.remedies?.some(({ intent }) => intent?.kind === 'abort');
    const isDue = !isWarned && (advice !== undefined || metadata.deletionTimestamp !== undefined);
    return [advice, isDue && abortWarning(operation)].filter(Boolean).join('\n') || undefined;
  }

  function translate(error: unknown, name: string): unknown {
    const where = `TalosOperation ${cluster.namespace}/${name}`;
    if (isKubeError(error, 'already-exists')) return new StoreError('exists', where, 'already exists');
    return isKubeError(error, 'invalid') ? new StoreError('malformed', where, error.found) : error;
  }

  return {
    readOperation,
    listOperations: async () =>
      (await listForCluster(objects, cluster.name)).flatMap(parseUnlessRejected).filter((each) => !isReleased(each)),
    listRejected: async () =>
      (await listForCluster(objects, cluster.name)).flatMap((resource) => {
        const { metadata, spec, status } = resource;
        const isRejected =
          isRefused(resource) && !metadata.deletionTimestamp && parseUnlessRejected(resource).length === 0;
        return status && isRejected ? { metadata, spec, status: { ...status, reason: status.reason as Reason } } : [];
      }),
    async createOperation({ name, spec, finalizers, annotations }) {
      const metadata = { finalizers, annotations, labels: { [CLUSTER_LABEL]: cluster.name } };
      try {
        return parseOperation(
          await objects.create(name, {
            metadata,
            spec: { ...specForResource(spec), type: manifestType(spec.type), clusterRef: { name: cluster.name } },
          }),
        );
      } catch (error) {
        throw translate(error, name);
      }
    },
    async updateOperation(operation, change) {
      const { name } = operation.metadata;
      requireUnderstood(operation);
      checkPairRevision(operation, change, `TalosOperation ${cluster.namespace}/${name}`);
      try {
        return await update(objects, advise, operation, await withConfirmingUser(client, operation, change));
      } catch (error) {
        throw isKubeError(error, 'conflict', 'not-found') ? new StaleOperationError(name) : translate(error, name);
      }
    },
    async deleteOperation(name) {
      const before = await readOperation(name);
      if (before === undefined) return undefined;
      if (before.status.phase !== 'Pending' && isUnderWay(before)) requireUnderstood(before);
      await objects.delete(name);
      const deletionTimestamp = new Date().toISOString();
      return (await readOperation(name)) ?? { ...before, metadata: { deletionTimestamp, ...before.metadata } };
    },
  };
}

/**
 * Refuses to approve or change a key rotation of an Active/Standby pair, unless the change comes from its policy. Only
 * the policy knows the cluster's role and which keys the other cluster has loaded. A change by the policy is recognized
 * by the annotations that it sets with a new key.
 */
function checkPairRevision({ metadata, spec }: TalosOperation, change: OperationChange, where: string): void {
  const [before, after] = [spec.keyRotation, change.spec?.keyRotation];
  if (!metadata.annotations[RUN_ANNOTATIONS.checkValue] || !before?.awaitApproval) return;
  if (after === undefined || change.annotations?.[RUN_ANNOTATIONS.settings] !== undefined) return;
  if (after.awaitApproval && routeRequest(after) === routeRequest(before)) return;
  const command = `ichor policy approve ${metadata.annotations[POLICY_LABEL]}`;
  const problem = `is a revision of an Active/Standby pair, so only its policy may approve or change it. On the Active, run: ${command}`;
  throw new StoreError('conflict', where, problem);
}

/**
 * Updates a TalosOperation in up to three writes, each on the version that the previous one returned: spec and
 * annotations, then status, then finalizers. This order is safe in a crash, because a premature hand-off
 * acknowledgement is removed before the status asks for one.
 */
async function update(
  objects: Objects<OperationResource>,
  advise: (operation: TalosOperation) => Promise<string | undefined>,
  seen: TalosOperation,
  change: OperationChange,
): Promise<TalosOperation> {
  let current = seen;
  if (change.spec || change.annotations || change.dropHandoff) {
    // A certificate that was recorded before the hand-off, as in a copied manifest, is not from this rotation's CA.
    const dropped = change.dropHandoff && {
      [HANDOFF_ANNOTATION]: null,
      [ACKNOWLEDGED_BY_ANNOTATION]: null,
      [ISSUED_ANNOTATION]: null,
    };
    const annotations = { ...change.annotations, ...dropped };
    const spec = mergePatch(seen.spec, { ...seen.spec, ...change.spec });
    current = parseOperation(await objects.patch(current, { metadata: { annotations }, spec }));
  }
  if (change.status) {
    const advice = await advise({ ...current, status: change.status });
    const { creationTimestamp } = current.metadata;
    const stalledAt = change.status.phase === 'Paused' ? change.status.history.at(-1)?.time : undefined;
    const derived = statusForResource(change.status, creationTimestamp);
    const status = withHealthCondition(derived, Date.parse(stalledAt ?? creationTimestamp));
    current = parseOperation(await objects.replaceStatus(current, { ...status, advice }));
  }
  if (change.finalizers) {
    const present = (await objects.get(current.metadata.name))?.metadata.finalizers ?? [];
    const finalizers = [...present.filter((each) => each !== ROTATION_FINALIZER), ...change.finalizers];
    const annotations = { [COMPLETED_ANNOTATION]: current.status.completedAt };
    const written = await objects.patch(current, { metadata: { finalizers, annotations } });
    // When the patch deletes the object, the reply may still show the finalizer.
    current = parseOperation({ ...written, metadata: { ...written.metadata, finalizers } });
  }
  return current;
}

/** The JSON merge patch from one value to another. Unchanged fields keep the spelling and owner they have. */
function mergePatch(from: unknown, to: unknown): unknown {
  if (!isMapping(from) || !isMapping(to)) return to ?? null;
  const changed = Object.keys({ ...from, ...to }).filter((key) => !isDeepStrictEqual(from[key], to[key]));
  return Object.fromEntries(changed.map((key) => [key, mergePatch(from[key], to[key])]));
}

/** Validates and converts a TalosOperation resource. Errors: `malformed`, naming each invalid field. */
export function parseOperation(resource: OperationResource): TalosOperation {
  try {
    return operationFromResource(resource);
  } catch (error) {
    if (!(error instanceof ZodError)) throw error;
    const { namespace, name } = resource.metadata;
    throw new StoreError('malformed', `TalosOperation ${namespace}/${name}`, operationProblems(error));
  }
}

/** Whether an operation is being deleted, and only another controller's finalizer keeps it. */
function isReleased({ metadata }: TalosOperation): boolean {
  return metadata.deletionTimestamp !== undefined && metadata.finalizers.length === 0;
}

/**
 * Parses an operation, or returns an empty list if the controller rejects it. An invalid operation that never started
 * must not stop the cluster's other operations.
 */
export function parseUnlessRejected(resource: OperationResource): TalosOperation[] {
  if (['NameReused', 'Superseded', 'CompletionUnverified'].includes(resource.status?.reason ?? '')) return [];
  try {
    return [parseOperation(resource)];
  } catch (error) {
    if ((resource.status?.phase ?? 'Pending') === 'Pending') return [];
    throw error;
  }
}
