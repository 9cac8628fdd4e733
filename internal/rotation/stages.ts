import { isAtLeast, OPERATION_STAGES, type OperationStage } from '../../api/v1alpha1/index.ts';
import { trustIsKnown } from './access/gate.ts';
import { acknowledged, repaired } from './ca/stages/awaiting-credentials.ts';
import { awaitClients } from './clients/wait.ts';
import { type Context, cordonedByUs, firstOf, type Step } from './context.ts';
import { act, blockedBy, type Decision } from './decision.ts';
import { BEFORE_CHANGE } from './gates/index.ts';
import { hold } from './hold.ts';
import { awaitExport } from './keys/export-wait.ts';
import { approveNodes } from './membership/approvals.ts';
import { merged } from './merged.ts';
import { switchNoted } from './outcomes/switches.ts';
import { leftUnverified } from './outcomes/unverified.ts';
import { pass } from './pass.ts';
import { roll } from './reboot/roll.ts';
import { noteCertainReboots } from './reboot/unasked.ts';
import { sourceIsUsable } from './source/gate.ts';
import { type OpenStage, openStages } from './summaries.ts';
import { askTracks } from './track.ts';

const ROLLOUT: readonly Step[] = [pass, roll, proved, settled];

/** The steps of each stage. A stage ends when none of them has anything left to do. */
const STEPS: Readonly<Record<OpenStage, readonly Step[]>> = {
  Pending: [preflight, prepared],
  Accepting: [alongside, ...ROLLOUT],
  // The checks of Accepting are repeated, because a node may have joined while Ichor waited.
  AwaitingCredentials: [alongside, repaired, acknowledged, ...ROLLOUT],
  Issuing: [alongside, ...ROLLOUT],
  Rewriting: [alongside, ...ROLLOUT],
  Dropping: [alongside, ...ROLLOUT],
  Finalizing: [saved, finalRollout, concluded, uncordoned],
};

/** The next step of the stage, or the move to the next stage. */
export function runStage(context: Context, stage: OpenStage): Decision {
  return firstOf(STEPS[stage], context) ?? leave(context, stage);
}

/** The stages that this operation passes through, without Done. */
export function stagesFor({ observation, targets }: Context): OpenStage[] {
  return openStages(
    observation.operation.spec,
    targets.map(({ name }) => name),
  );
}

function leave(context: Context, current: OpenStage): Decision {
  if (current === 'Pending') return start(context);
  const next = stagesFor(context).find((stage) => !isAtLeast(current, stage));
  if (next !== undefined)
    return awaitExport(context, next) ?? awaitClients(context.observation, next) ?? enter(context, next);
  const message = context.tracks.map((track) => track.outcome(context)).join('; ');
  const after = leftUnverified(context.observation.operation);
  return act({ kind: 'enter-stage', stage: 'Done' }, 'Completed', message, after && { after });
}

/**
 * Starts at the stage that the nodes have reached. That can be past Accepting if an earlier operation left its records.
 */
export function start(context: Context): Decision {
  const reached = context.tracks.flatMap((track) => track.reached?.(context) ?? []);
  const first = OPERATION_STAGES.find((stage) => reached.includes(stage)) ?? 'Accepting';
  if (isAtLeast(first, 'Issuing') || !reached.some((stage) => isAtLeast(stage, 'Issuing')))
    return enter(context, first);
  const message = 'an earlier rotation of only some of these targets is unfinished; rotate exactly those to finish it';
  return blockedBy({ reason: 'ForeignOperation', message });
}

function enter(context: Context, stage: OperationStage): Decision {
  const entries = context.tracks.map((track) => track.enter?.(context, stage));
  const approval = context.stage === 'Pending' ? approveNodes(context) : undefined;
  const reboots = context.stage === 'Pending' ? noteCertainReboots(context) : undefined;
  const switched = switchNoted(context, stage);
  const patches = [...entries.map((entry) => entry?.after), approval, reboots, switched].filter(
    (patch) => patch !== undefined,
  );
  const verified = `${context.observation.operation.status.stage} is verified on every node; entering ${stage}`;
  const { reason = 'StageProved', message = verified } = entries[0] ?? {};
  return act({ kind: 'enter-stage', stage }, reason, message, patches.length > 0 ? { after: merged(patches) } : {});
}

function preflight(context: Context): Decision | undefined {
  const { observation } = context;
  const blocker =
    sourceIsUsable(observation) ?? askTracks(context, (track) => track.preflight(context)) ?? trustIsKnown(observation);
  return blocker && blockedBy(blocker);
}

function prepared(context: Context): Decision | undefined {
  return mostUrgent(context.tracks.map((track) => track.prepare(context)));
}

function alongside(context: Context): Decision | undefined {
  return askTracks(context, (track) => track.alongside?.(context));
}

function proved(context: Context): Decision | undefined {
  const gates = new Set([...BEFORE_CHANGE, ...context.tracks.flatMap((track) => track.stageGates)]);
  const blocker = firstOf([...gates], context);
  return blocker === undefined ? undefined : hold(context, blocker);
}

function settled(context: Context): Decision | undefined {
  return mostUrgent(context.tracks.map((track) => track.settle(context)));
}

/**
 * Picks the most urgent next step: a block, else an action, else a wait. Within a stage, CAs, keys and join secrets are
 * independent, so one may proceed while another waits, but a block stops them all.
 */
function mostUrgent(decisions: readonly (Decision | undefined)[]): Decision | undefined {
  const ofKind = (kind: Decision['kind']): Decision | undefined => decisions.find((each) => each?.kind === kind);
  return ofKind('blocked') ?? ofKind('act') ?? ofKind('wait');
}

function saved(context: Context): Decision | undefined {
  const records = context.tracks.map((track) => track.record(context));
  const isDue = records.every(({ verification }) => verification !== 'pending');
  return isDue && records.some(({ isSaved }) => !isSaved) ? replaceBundle(context) : undefined;
}

/** Builds the action that writes all the new secrets to the bundle at once. */
export function replaceBundle(context: Context): Decision {
  const names = context.tracks.flatMap((track) => track.record(context).targets).join(', ');
  return act({ kind: 'replace-bundle' }, 'ReplacingBundle', `replacing ${names} in the bundle`);
}

/**
 * Runs the rollout steps until every kind of secret has passed its last verification. A node that is lost after the
 * last verification does not block completion. A node that changes must be verified again.
 */
function finalRollout(context: Context): Decision | undefined {
  const isVerified = context.tracks.every((track) => track.record(context).verification === 'passed');
  return isVerified ? undefined : firstOf(ROLLOUT, context);
}

function concluded(context: Context): Decision | undefined {
  return askTracks(context, (track) => track.conclude(context));
}

function uncordoned(context: Context): Decision | undefined {
  const [left] = cordonedByUs(context);
  if (left === undefined) return undefined;
  const message = `${left.name} is still cordoned by this rotation; uncordoning it`;
  return act({ kind: 'uncordon', machine: left.name }, 'RollingControlPlanes', message);
}
