import {
  type KeyRotationSpec,
  type OperationSpec,
  type RotationSpec,
  TARGETS,
  type TalosOperation,
  tracksOf,
} from '../../api/v1alpha1/index.ts';
import { isLeakResponse } from '../rotation/queue.ts';
import type { LostRotation } from '../store/lost-rotation.ts';
import type { ClusterView } from './cluster-view.ts';
import type { SpecChange } from './operations.ts';
import type { RotationRequest } from './request.ts';

/**
 * Fills in the targets of a new `cluster rotate` that names none. With `--compromised` during an ordinary operation,
 * they are all nine secrets. After an import in mid-rotation, they are those of the unfinished rotation.
 */
export function withImpliedTargets(
  request: RotationRequest,
  underWay: TalosOperation | undefined,
  lost: LostRotation | undefined,
): RotationRequest {
  if (request.command !== 'rotate' || request.targets !== undefined) return request;
  if (underWay !== undefined)
    return request.rotation?.compromised && !isLeakResponse(underWay) ? { ...request, targets: TARGETS } : request;
  if (lost === undefined) return request;
  const rotation = { ...request.rotation, ...(lost.compromised && { compromised: true }) };
  return { ...request, targets: lost.targets, rotation };
}

/** What a request changes in the operation that it resumes. */
export async function resumedSpec(
  view: ClusterView,
  operation: TalosOperation,
  { given, keys = {}, rotation, approveNodes }: RotationRequest,
): Promise<SpecChange> {
  const { spec, status } = operation;
  const tracks = tracksOf(spec);
  const changed: RotationSpec = {
    ...(approveNodes && spec.rotation?.compromised && { nodes: await approved(view, spec.rotation, approveNodes) }),
    ...(rotation?.meshInterruptions &&
      tracks.includes('join') && { meshInterruptions: (status.joinRotation?.meshTrials ?? 0) + 1 }),
  };
  const excludeNodes = given?.excludeNodes ?? spec.excludeNodes?.filter((name) => !approveNodes?.includes(name));
  return {
    ...given,
    ...(changed.nodes && excludeNodes && { excludeNodes }),
    ...(tracks.includes('keys') && Object.keys(keys).length > 0 && { keyRotation: resumedKeys(spec, keys) }),
    ...(Object.keys(changed).length > 0 && { rotation: { ...spec.rotation, ...changed } }),
  };
}

/** The key options of an operation, with those that were given on resuming it. */
export function resumedKeys(spec: OperationSpec, { rewrite, ...given }: KeyRotationSpec): KeyRotationSpec {
  const current = spec.keyRotation ?? {};
  const { kms: _kms, ...local } = current;
  const { keyName: _keyName, ...unnamed } = current;
  // No flag unsets a field, so a change to KMS drops `keyName`, and a change to any other provider drops `kms`.
  const kept = given.provider === 'kms' ? unnamed : local;
  return {
    ...(given.provider === undefined ? current : kept),
    ...given,
    ...(rewrite && { rewrite: { ...current.rewrite, ...rewrite } }),
  };
}

/** The approved nodes, with these added at their current addresses. */
async function approved(
  view: ClusterView,
  { nodes = [] }: RotationSpec,
  names: readonly string[],
): Promise<typeof nodes> {
  const machines = await view.machines();
  const added = machines.filter(({ name }) => names.includes(name)).map(({ name, address }) => ({ name, address }));
  return [...nodes.filter(({ name }) => !names.includes(name)), ...added];
}
