import { parseStoredOperation } from '../later-releases.ts';
import {
  API_VERSION,
  type OperationSpec,
  type OperationStatus,
  pendingStatus,
  ROTATION_FINALIZER,
  type TalosOperation,
} from '../operation.ts';
import { withRotationDefaults } from '../operation-type.ts';
import { rotationTargetsOf } from '../rotation.ts';
import { HEALTH_CONDITIONS, type OperationResource, type OperationResourceStatus, TYPE_ALIASES } from './operation.ts';

const COMPLETE = 'Complete';
const DERIVED_CONDITIONS: readonly string[] = [COMPLETE, ...HEALTH_CONDITIONS];

/** The operation as the engine sees it, without other controllers' finalizers. Throws a ZodError if it is invalid. */
export function operationFromResource(resource: OperationResource): TalosOperation {
  const { name, uid, generation, resourceVersion, creationTimestamp, deletionTimestamp } = resource.metadata;
  const { finalizers = [], annotations = {} } = resource.metadata;
  const { clusterRef: _clusterRef, ...spec } = resource.spec;
  const stored = {
    apiVersion: API_VERSION,
    kind: 'TalosOperation',
    metadata: {
      ...{ name, uid, generation, resourceVersion, annotations },
      creationTimestamp: new Date(creationTimestamp).toISOString(),
      ...(deletionTimestamp !== undefined && { deletionTimestamp: new Date(deletionTimestamp).toISOString() }),
      finalizers: finalizers.filter((finalizer) => finalizer === ROTATION_FINALIZER),
    },
    spec: { ...spec, type: TYPE_ALIASES[spec.type] ?? spec.type },
    status: resource.status ? withoutDerived(resource.status) : pendingStatus(),
  };
  // An unknown field in the spec of an operation that some controller has started is not a misspelling.
  const isStarted = (resource.status?.phase ?? 'Pending') !== 'Pending';
  const operation = parseStoredOperation(stored, isStarted ? ['spec', 'status'] : ['status']);
  return asStarted(operation, operation.status);
}

/** Returns the operation with the targets and the source bundle that the controller resolved at its start. */
export function asStarted(
  operation: TalosOperation,
  found: Pick<OperationStatus, 'source' | 'keyLeftTo'>,
): TalosOperation {
  const spec = withSource(operation.spec, found.source);
  const targets = rotationTargetsOf(spec.rotation).filter((target) => target !== 'etcd-encryption');
  const own =
    found.keyLeftTo === undefined ? spec : { ...specForResource(spec), rotation: { ...spec.rotation, targets } };
  return { ...operation, spec: withRotationDefaults(own) };
}

/**
 * Adds the source bundle's fingerprint and targets to the spec, for the engine. A manifest names only the Secret; the
 * controller reads these values from it.
 */
function withSource(spec: OperationSpec, source: OperationStatus['source']): OperationSpec {
  const to = spec.rotation?.to;
  if (to === undefined || source === undefined) return spec;
  const { fingerprint, targets } = source;
  return { ...spec, rotation: { ...spec.rotation, targets, to: { ...to, fingerprint } } };
}

/** Converts a spec to the form in the resource. A rotation lists its targets once, so derived lists are removed. */
export function specForResource(spec: OperationSpec): OperationSpec {
  if (spec.type !== 'Rotation') return spec;
  const { caRotation: _caRotation, keyRotation, ...rest } = spec;
  const { targets: _targets, ...keyOptions } = keyRotation ?? {};
  return { ...rest, ...(Object.keys(keyOptions).length > 0 && { keyRotation: keyOptions }) };
}

function withoutDerived({ advice: _advice, ...status }: OperationResourceStatus): unknown {
  const { apiServerInstances: _instances, appliedAt: _appliedAt, ...caRotation } = status.caRotation;
  return {
    ...status,
    caRotation,
    conditions: status.conditions.filter(({ type }) => !DERIVED_CONDITIONS.includes(type)),
  };
}

/** Adds the `Complete` condition and the summary of this stage's applies to the engine's status. */
export function statusForResource(status: OperationStatus, createdAt: string): OperationResourceStatus {
  const applied = status.caRotation.applied.filter(({ stage }) => stage === status.stage);
  const instances = applied.flatMap(({ machine, apiServerInstance }) =>
    apiServerInstance === undefined ? [] : [[machine, apiServerInstance] as const],
  );
  const appliedAt = applied
    .map((each) => each.appliedAt)
    .sort()
    .at(-1);
  return {
    ...status,
    caRotation: {
      ...status.caRotation,
      ...(instances.length > 0 && { apiServerInstances: Object.fromEntries(instances) }),
      ...(appliedAt !== undefined && { appliedAt }),
    },
    conditions: [
      ...status.conditions,
      {
        type: COMPLETE,
        status: status.phase === 'Completed' ? 'True' : 'False',
        reason: status.reason,
        message: status.message,
        lastTransitionTime: status.completedAt ?? createdAt,
      },
    ],
  };
}
