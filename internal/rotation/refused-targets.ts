import { type Target, targetsOfOperation, withRotationDefaults } from '../../api/v1alpha1/index.ts';
import { trustIsKnown } from './access/gate.ts';
import { lastingBlocker } from './behind.ts';
import type { Settings } from './context.ts';
import type { Blocker } from './decision.ts';
import type { Observation } from './observation.ts';
import { sourceIsUsable } from './source/gate.ts';
import { askTracks } from './track.ts';
import { contextOf } from './tracks.ts';

/** A target that this cluster cannot rotate, and why. */
export interface RefusedTarget extends Blocker {
  readonly target: Target;
}

/** Why an operation cannot start now. */
export function startBlocker(observation: Observation, settings: Settings): Blocker | undefined {
  const context = contextOf(observation, settings);
  if (observation.isBehind) return sourceIsUsable(observation) ?? lastingBlocker(context);
  return (
    sourceIsUsable(observation) ??
    askTracks(context, (track) => track.record(context).problem) ??
    askTracks(context, (track) => track.preflight(context)) ??
    trustIsKnown(observation)
  );
}

/**
 * The targets to leave out of a `Rotation` so that it can start. Targets are added one at a time, and one is refused if
 * it blocks the start.
 */
export function refusedTargets(observation: Observation, settings: Settings): RefusedTarget[] {
  const { operation } = observation;
  const accepted: Target[] = [];
  const refused: RefusedTarget[] = [];
  for (const target of targetsOfOperation(operation)) {
    const rotation = { ...operation.spec.rotation, targets: [...accepted, target] };
    const spec = withRotationDefaults({ ...operation.spec, rotation });
    const blocker = startBlocker({ ...observation, operation: { ...operation, spec } }, settings);
    if (blocker === undefined) accepted.push(target);
    else refused.push({ ...blocker, target });
  }
  return refused;
}
