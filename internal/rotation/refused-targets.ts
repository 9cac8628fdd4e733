import { type Target, targetsOfOperation, withRotationDefaults } from '../../api/v1alpha1/index.ts';
import { trustIsKnown } from './access/gate.ts';
import type { Settings } from './context.ts';
import type { Blocker } from './decision.ts';
import type { Observation } from './observation.ts';
import { askTracks } from './track.ts';
import { contextOf } from './tracks.ts';

/** A target that this cluster cannot rotate, and why. */
export interface RefusedTarget extends Blocker {
  readonly target: Target;
}

/** Why an operation cannot start now. */
export function startBlocker(observation: Observation, settings: Settings): Blocker | undefined {
  const context = contextOf(observation, settings);
  return (
    askTracks(context, (track) => track.record(context).problem) ??
    askTracks(context, (track) => track.preflight(context)) ??
    trustIsKnown(observation)
  );
}

/** The targets of a `Rotation` that could not start even on their own. */
export function refusedTargets(observation: Observation, settings: Settings): RefusedTarget[] {
  const { operation } = observation;
  return targetsOfOperation(operation).flatMap((target) => {
    const spec = withRotationDefaults({
      ...operation.spec,
      rotation: { ...operation.spec.rotation, targets: [target] },
    });
    const blocker = startBlocker({ ...observation, operation: { ...operation, spec } }, settings);
    return blocker === undefined ? [] : [{ ...blocker, target }];
  });
}
