import { isAtLeast } from '../../../api/v1alpha1/index.ts';
import type { Observation } from '../../rotation/observation.ts';

/**
 * How many nodes have dropped the old CAs although the status is still in an earlier stage. That happens when the
 * rotation was continued from an export, or when the management cluster was restored from a backup.
 */
export function nodesAheadOfStatus({ operation, machines, machinesIncomplete }: Observation): 'none' | 'some' | 'all' {
  const { stage, caRotation } = operation.status;
  if (stage === 'Pending' || isAtLeast(stage, 'Dropping')) return 'none';
  const stages = machines
    .flatMap(({ talos }) =>
      caRotation.targets.map((target) => (talos.known ? talos.value.standing[target].stage : 'Unknown')),
    )
    .filter((each) => each !== 'NotConcerned');
  if (!stages.includes('Dropping')) return 'none';
  return machinesIncomplete === undefined && stages.every((each) => each === 'Dropping') ? 'all' : 'some';
}
