import {
  type Abandonable,
  isAtLeast,
  JOIN_TARGETS,
  type JoinTarget,
  OPERATION_STAGES,
  type OperationStage,
  operationAbandonable,
  type TrackName,
  tracksOf,
} from '../../api/v1alpha1/index.ts';
import { type Context, controlPlanes, isKnown, type KnownMachine } from './context.ts';
import type { Decision } from './decision.ts';
import { act } from './decision.ts';
import { heldBy, joinOf, nodeJoin } from './join/state.ts';
import { keysOf } from './keys/context.ts';
import { indexesOf } from './keys/position.ts';
import { POSITIONS } from './keys/route.ts';
import { STEP_STAGES } from './keys/steps.ts';

/** For each kind of secret, finds the stages that a node's config has reached. Pending means unchanged. */
const STAGES_ON: Readonly<Record<TrackName, (context: Context, node: KnownMachine) => OperationStage[]>> = {
  ca: ({ targets }, { talos }) =>
    targets.map(({ name }) => OPERATION_STAGES.find((each) => each === talos.value.standing[name].stage) ?? 'Pending'),
  keys(context, { name }) {
    const keys = keysOf(context);
    const node = keys.nodes.find((each) => each.name === name);
    const position = (node && POSITIONS[Math.min(...indexesOf(keys, node))]) ?? 'Before';
    return [position === 'Before' ? 'Pending' : STEP_STAGES[position]];
  },
  join: (context, node) => [heldBy(context, node, 'new').length > 0 ? 'Accepting' : 'Pending'],
  repair: () => [],
};

function latest(stages: readonly OperationStage[]): OperationStage {
  return OPERATION_STAGES.findLast((stage) => stages.includes(stage)) ?? 'Pending';
}

function earliest(stages: readonly OperationStage[]): OperationStage {
  return OPERATION_STAGES.find((stage) => stages.includes(stage)) ?? 'Pending';
}

/** The stage of each control plane that answers. Workers follow the control planes, so they are not asked. */
function stagesOfPlanes(context: Context): OperationStage[] {
  const tracks = tracksOf(context.observation.operation.spec);
  return controlPlanes(context)
    .filter(isKnown)
    .map((node) => latest(tracks.flatMap((track) => STAGES_ON[track](context, node))));
}

/**
 * The later of the stored stage and that of the control plane which is furthest ahead. The stored stage is only a
 * lower bound, because stores are copied and restored.
 */
export function furthestStage(context: Context): OperationStage {
  const { stage } = context.observation.operation.status;
  // In Pending with another operation's rotation record, the changes on the nodes are not this operation's.
  const isAdopting = stage === 'Pending' && context.tracks.some((track) => track.record(context).adoptedFrom);
  return isAdopting ? stage : latest([stage, ...stagesOfPlanes(context)]);
}

/** Whether the operation can still be aborted, judged by the nodes. */
export function abandonableNow(context: Context): Abandonable & { readonly stage: OperationStage } {
  const { spec, status } = context.observation.operation;
  const stage = furthestStage(context);
  const targets = context.tracks.flatMap((track) => track.record(context).targets);
  return { ...operationAbandonable({ spec, status: { ...status, stage } }, targets), stage };
}

/** Whether the operation is being rolled back, judged by the nodes. */
export function isAborting(context: Context): boolean {
  return context.observation.operation.metadata.deletionTimestamp !== undefined && abandonableNow(context).abandonable;
}

/**
 * Moves an outdated status to the stage that most control planes have reached. If only a minority is ahead, it may
 * have been edited by hand, so the stored stage is verified again. No rollout moves such a node back.
 */
export function caughtUp(context: Context): Decision | undefined {
  const stored = context.observation.operation.status.stage;
  if (stored === 'Pending' || context.tracks.some((track) => track.record(context).problem)) return undefined;
  const stages = stagesOfPlanes(context);
  const isMajority = (stage: OperationStage): boolean =>
    stages.filter((each) => isAtLeast(each, stage)).length * 2 > controlPlanes(context).length;
  const shown = latest(OPERATION_STAGES.filter(isMajority));
  if (isAtLeast(stored, shown)) return undefined;
  const stage = earliest([shown, ...context.tracks.flatMap((track) => track.reached?.(context) ?? [])]);
  if (isAtLeast(stored, stage)) return undefined;
  const message = `the stored status says ${stored}, but the control planes have reached ${stage}; continuing from there`;
  return act({ kind: 'enter-stage', stage }, 'StageProved', message);
}

/**
 * For each kind of secret, whether a node holds the bundle's secrets and none of those that the operation meant to
 * replace.
 */
const IS_SETTLED: Readonly<Record<TrackName, (context: Context, node: KnownMachine) => boolean>> = {
  ca({ targets, status }, { talos }) {
    const held: unknown[] = Object.values(talos.value.pki).flat();
    const isForeign = targets.some(({ name }) => talos.value.standing[name].stage === 'Foreign');
    return !isForeign && !status.certificates.some(({ old }) => held.includes(old));
  },
  keys(context, { name, role }) {
    const { nodes, observation, status } = keysOf(context);
    const own = nodes.find((each) => each.name === name)?.keys.value;
    if (own === undefined) return role === 'worker';
    const { issuer, accepted = [] } = own.serviceAccount ?? {};
    const hasOneSigner =
      issuer === observation.bundleSigner && !accepted.some((key) => key === status.serviceAccount?.old);
    return observation.record.known && hasOneSigner && own.layoutDigest === nodes[0]?.keys.value.layoutDigest;
  },
  join(context, node) {
    const { bundle, record } = joinOf(context);
    const config = nodeJoin(node)?.config;
    const isCurrent = (target: JoinTarget): boolean => (config?.[target] ?? bundle[target]) === bundle[target];
    return record.known && config !== undefined && JOIN_TARGETS.every(isCurrent);
  },
  repair: () => false,
};

/** Whether the operation has lost its records, and the cluster has since been recovered from an import. */
export function isSuperseded(context: Context): boolean {
  const { machines, machinesIncomplete, operation } = context.observation;
  if (machinesIncomplete !== undefined || context.tracks.some((track) => track.record(context).exists)) return false;
  const tracks = tracksOf(operation.spec);
  return machines.every((node) => isKnown(node) && tracks.every((track) => IS_SETTLED[track](context, node)));
}
