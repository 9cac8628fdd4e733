import { isRepair, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { leftOutNote } from '../../rotation/membership/exclusions.ts';
import { concernsWorkers } from '../../rotation/membership/participation.ts';
import type { MachineObservation } from '../../rotation/observation.ts';

/** Workers that missed the last rotation and have not come back. */
export interface LeftOut {
  readonly operation: string;
  readonly nodes: readonly string[];
  /** A message that names the workers and says how to bring them back. */
  readonly message: string;
}

/** Finds the workers that missed the last rotation. It omits those that are reachable and Ready, or have no Node. */
export function leftOutOf(
  operations: readonly TalosOperation[],
  machines: readonly MachineObservation[],
): LeftOut | undefined {
  const started = operations
    .filter((each) => each.status.stage !== 'Pending' && concernsWorkers(each))
    .sort((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp));
  const last = started.at(-1);
  if (last === undefined) return undefined;
  const away = machines.filter(({ talos, node }) => !talos.known || !node.known || node.value?.ready !== true);
  const nodes = away.map(({ name }) => name).filter((name) => last.status.caRotation.leftOutNodes?.includes(name));
  const hasLeftOut = ({ status }: TalosOperation): boolean =>
    nodes.some((name) => status.caRotation.leftOutNodes?.includes(name));
  const message = leftOutNote(last, nodes, started.slice(started.findLastIndex((each) => !hasLeftOut(each)) + 1));
  return message === undefined ? undefined : { operation: last.metadata.name, nodes, message };
}

/** The nodes that the user has approved for a repair since the last rotation, and so no longer wants to exclude. */
export function approvedSinceRotation(operations: readonly TalosOperation[]): string[] {
  const ordered = operations.toSorted((a, b) =>
    a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp),
  );
  const since = ordered.slice(ordered.findLastIndex(({ spec }) => !isRepair(spec)) + 1);
  return since.flatMap(({ spec }) => spec.repair?.nodes?.map(({ name }) => name) ?? []);
}
