import { type TalosOperation, tracksOf } from '../../../api/v1alpha1/index.ts';
import { type Context, controlPlanes, isKnown } from '../context.ts';
import type { ConfigChange } from '../decision.ts';
import { heldBy, joinTargets } from '../join/state.ts';
import { JOIN_DESCRIPTORS } from '../join/targets.ts';
import { keysOf } from '../keys/context.ts';
import { isKeyObservation } from '../keys/observation.ts';
import { indexesOf } from '../keys/position.ts';
import { POSITIONS } from '../keys/route.ts';
import { configStageOf, type MachineObservation } from '../observation.ts';

/**
 * What a node needs in its config to join during a rotation: the secrets of the control plane that is furthest ahead.
 * Every check that precedes such a config has passed, and the other nodes are at most one step behind it.
 */
export function joinChange(context: Context, role: MachineObservation['role']): ConfigChange {
  const { observation, targets } = context;
  const planes = controlPlanes(context).filter(isKnown);
  const stages = planes.flatMap(({ talos }) => targets.map(({ name }) => talos.value.standing[name].stage));
  const stage = (['Dropping', 'Issuing', 'Accepting'] as const).find((each) => stages.includes(each));
  const isRevoked = observation.operation.status.joinRotation?.bootstrapTokenRevokedAt !== undefined;
  const join = joinTargets(observation).filter(
    (target) =>
      (JOIN_DESCRIPTORS[target].hasSecret && isRevoked) ||
      planes.some((plane) => heldBy(context, plane, 'new').includes(target)),
  );
  const position = role === 'controlplane' ? furthestPosition(context) : undefined;
  return { ...(stage && { stage }), ...(join.length > 0 && { join }), ...(position && { position }) };
}

/**
 * Like `joinChange`, but from the stored status, for when no control plane is reachable. A stage or a step is stored
 * only after every node is verified at the previous one, so its config is safe even if no node has it yet.
 */
export function storedChange(operation: TalosOperation, role: MachineObservation['role']): ConfigChange {
  const { spec, status } = operation;
  const tracks = tracksOf(spec);
  const stage = configStageOf(status.stage);
  if (stage === 'Before') return {};
  const isSent = status.stage !== 'Accepting' || status.caRotation.applied.length > 0;
  const isRevoked = status.joinRotation?.bootstrapTokenRevokedAt !== undefined;
  const join = joinTargets({ operation }).filter(
    (target) => isSent || (JOIN_DESCRIPTORS[target].hasSecret && isRevoked),
  );
  return {
    ...(tracks.includes('ca') && { stage }),
    ...(join.length > 0 && { join }),
    ...(tracks.includes('keys') && role === 'controlplane' && { position: status.keyRotation?.step ?? 'Add' }),
  };
}

function furthestPosition(context: Context): ConfigChange['position'] {
  if (!isKeyObservation(context.observation)) return undefined;
  const keys = keysOf(context);
  return POSITIONS[Math.max(...keys.nodes.flatMap((node) => indexesOf(keys, node)[0] ?? []))];
}
