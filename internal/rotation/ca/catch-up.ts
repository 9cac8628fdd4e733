import { isAtLeast } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import type { Decision } from '../decision.ts';
import type { Observation } from '../observation.ts';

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

/** Moves an outdated status to where the nodes are, so that they are verified and the bundle is replaced. */
export function caughtUp({ observation, settings }: Context): Decision | undefined {
  if (settings.statusMayBeRestored !== true || nodesAheadOfStatus(observation) !== 'all') return undefined;
  return {
    kind: 'act',
    effect: { kind: 'enter-stage', stage: 'Dropping' },
    reason: 'StageProved',
    message: 'every node has already dropped the old CAs; entering Dropping',
  };
}
