import { isKnown } from '../context.ts';
import { decide } from '../decide.ts';
import type { Decision } from '../decision.ts';
import type { Observation } from '../observation.ts';
import { contextOf } from '../tracks.ts';
import { repairOf } from './model.ts';
import { updatedRecord } from './record.ts';

/** What a repair that has not started would do first, after its bookkeeping. `undefined` if there is nothing to do. */
export function firstStep(observation: Observation): Decision | undefined {
  const { operation } = observation;
  const decision = decide({
    ...observation,
    operation: { ...operation, status: { ...operation.status, stage: 'Accepting' } },
    repair: { ...repairOf({ observation }), record: updatedRecord(contextOf(observation)) },
  });
  const isOver =
    decision.reason === 'NodesLeftOut' || (decision.kind === 'act' && decision.effect.kind === 'enter-stage');
  return isOver ? undefined : decision;
}

/** Whether an earlier repair has left work behind, in which case the cluster may be unhealthy because of it. */
export function isUnfinished(observation: Observation): boolean {
  const { legacy, rebootIfDown } = repairOf({ observation }).record;
  const boots = observation.machines.filter(isKnown).map(({ talos }) => talos.value.bootId);
  const left = [...rebootIfDown, ...Object.keys(legacy?.sent ?? {})];
  return legacy?.reboot !== undefined || boots.some((boot) => left.includes(boot));
}
