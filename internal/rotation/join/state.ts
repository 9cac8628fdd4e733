import { isAtLeast, JOIN_TARGETS, type JoinTarget, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import type { StatusPatch } from '../decision.ts';
import type { MachineObservation, Observation } from '../observation.ts';
import type { JoinObservation, JoinRecord, NodeJoin } from './observation.ts';
import { JOIN_DESCRIPTORS, type JoinDescriptor } from './targets.ts';

type Observed = Pick<Context, 'observation'>;

/** What was observed about the cluster's join secrets. */
export function joinOf({ observation }: Observed): JoinObservation {
  if (observation.join === undefined) throw new TypeError('the join track needs an observation of the join secrets');
  return observation.join;
}

/** The rotation record of the join secrets, if it exists and can be read. */
export function recordOf(context: Observed): JoinRecord | undefined {
  const { record } = joinOf(context);
  return record.known ? record.value : undefined;
}

/** The join secrets that the operation replaces. */
export function joinTargets({ operation }: Pick<Observation, 'operation'>): JoinTarget[] {
  const targets = targetsOfOperation(operation);
  return JOIN_TARGETS.filter((target) => targets.includes(target));
}

/** The join secrets of a node that could be read. */
export function nodeJoin({ join }: MachineObservation): NodeJoin | undefined {
  return join?.known ? join.value : undefined;
}

/** The join secrets for which a node's config has the old or the new value, as `side` selects. */
export function heldBy(context: Observed, node: MachineObservation, side: 'old' | 'new'): JoinTarget[] {
  const values = recordOf(context)?.[side] ?? {};
  const config = nodeJoin(node)?.config ?? {};
  const isStray = (target: JoinTarget): boolean =>
    side === 'old' && context.observation.store.strays?.includes(config[target] ?? '') === true;
  return JOIN_TARGETS.filter(
    (target) => values[target] !== undefined && (config[target] === values[target] || isStray(target)),
  );
}

/** Whether one of these targets has the property. */
export function anyOf(targets: readonly JoinTarget[], has: (descriptor: JoinDescriptor) => boolean): boolean {
  return targets.some((target) => has(JOIN_DESCRIPTORS[target]));
}

/**
 * Records in the status that these old tokens work again. That applies only after Accepting, which ended with all of
 * them refused.
 */
export function noteReturned({ observation }: Observed, tokens: readonly JoinTarget[]): StatusPatch {
  const { stage, joinRotation } = observation.operation.status;
  if (tokens.length === 0 || !isAtLeast(stage, 'AwaitingCredentials')) return {};
  return { returnedTokens: [...new Set([...(joinRotation?.returnedTokens ?? []), ...tokens])] };
}
