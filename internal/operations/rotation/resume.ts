import {
  type RotationSpec,
  rotationTargetsOf,
  type TalosOperation,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import type { ClusterView } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { activityOf, isResumedBy, resumeCommand } from '../operations.ts';

/** Errors: `refused` unless the active operation is the rotation that was asked for. */
export function checkSameRotation(operation: TalosOperation, asked: RotationSpec): void {
  const { metadata, spec } = operation;
  const active = targetsOfOperation(operation).join(', ');
  const differs =
    !isResumedBy(operation, 'cluster rotate') ||
    (asked.targets !== undefined && rotationTargetsOf(asked).join(', ') !== active) ||
    (asked.compromised === true && spec.rotation?.compromised !== true);
  if (!differs) return;
  throw new OperationError(
    'refused',
    `operation ${metadata.name} is already ${activityOf(operation)}${asked.compromised && !spec.rotation?.compromised ? ', without --compromised' : ''}`,
    `Finish it first with ${resumeCommand(operation)}, or abort it.`,
  );
}

/** The spec's rotation with these nodes approved at their current addresses. Errors: `refused` for an unknown name. */
export async function withApprovedNodes(
  view: ClusterView,
  { spec }: TalosOperation,
  names: readonly string[],
): Promise<RotationSpec> {
  const machines = await view.machines();
  const added = names.map((name) => {
    const machine = machines.find((each) => each.name === name);
    if (machine === undefined) throw new OperationError('refused', `--approve-node: the cluster has no node ${name}`);
    return { name, address: machine.address };
  });
  const others = (spec.rotation?.nodes ?? []).filter(({ name }) => !names.includes(name));
  return { ...spec.rotation, nodes: [...others, ...added] };
}
