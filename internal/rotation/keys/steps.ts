import {
  isAtLeast,
  KEY_STEPS,
  type KeyStage,
  type KeyStep,
  OPERATION_STAGES,
  type OperationStage,
} from '../../../api/v1alpha1/index.ts';
import { firstOf, timestamp } from '../context.ts';
import { type Act, act, blockedBy, type Decision, SETTLE_RECHECK_MS, type StatusPatch, waitFor } from '../decision.ts';
import { controlPlanePodsReady } from '../gates/control-plane-pods-ready.ts';
import { hold } from '../hold.ts';
import { type KeyContext, type KeyRule, perform } from './context.ts';
import { STEP_WORDS } from './effects.ts';
import { kmsKeyShared } from './kms.ts';
import { hasRemovedLeakedKeys, indexesOf, leftBehind, positionsOf } from './position.ts';
import { purged } from './purged.ts';
import { rewritten } from './rewritten.ts';
import { ROLLOUT_REASONS, UNVERIFIED } from './rollout.ts';
import { isRemoval, POSITIONS } from './route.ts';
import { swapsSigner } from './signer.ts';
import { changesSigner } from './targets.ts';
import { oldTokensGone, overlapOver } from './tokens.ts';
import { memberOf } from './versions.ts';

/** The stage in which each config is rolled out. */
export const STEP_STAGES: Readonly<Record<KeyStep, KeyStage>> = {
  Add: 'Accepting',
  Promote: 'Issuing',
  Remove: 'Dropping',
  PromoteFinalName: 'Finalizing',
  RemoveTemporaryName: 'Finalizing',
};

/** What must follow each rollout before the next one starts. */
const AFTER_ROLLOUT: Readonly<Record<KeyStep, readonly KeyRule[]>> = {
  Add: [sameKmsKey, approved, overlapOver],
  Promote: [rewritten, oldTokensGone, overlapOver],
  Remove: [],
  PromoteFinalName: [rewritten],
  RemoveTemporaryName: [],
};

/** What must follow the last rollout. */
const FINAL_RULES: readonly KeyRule[] = [rewritten, purged];

/** Verifies the current step after its rollout, and moves on to the next one if that belongs to this stage. */
export function settleStep(context: KeyContext): Decision | undefined {
  const { step, shared, status, observation } = context;
  const { stage } = observation.operation.status;
  // In Issuing, skip the work that follows the switch to the new keys (`Promote`). It runs in a later stage.
  const rules = step === 'Promote' && stage === 'Issuing' ? [] : AFTER_ROLLOUT[step];
  const decision = firstOf([converged, ...rules], context);
  if (decision !== undefined) return decision;
  const next = nextStep(context);
  if (next !== undefined) return isAtLeast(stage, STEP_STAGES[next]) ? moveTo(next) : undefined;
  if (stage !== 'Finalizing') return undefined;
  const unready = controlPlanePodsReady(shared);
  if (unready !== undefined) return hold(shared, unready);
  const unfinished = firstOf(FINAL_RULES, context);
  if (unfinished !== undefined || status.verifiedAt !== undefined) return unfinished;
  const verified = { verifiedAt: timestamp(shared) };
  // Delete the test Secrets now. That needs an API server, and no gate checks for one once `verifiedAt` is set.
  if (status.fixtureWrittenAt !== undefined)
    return perform({ kind: 'remove-fixture' }, 'VerifyingKeys', { ...verified, fixtureWrittenAt: undefined });
  return act({ kind: 'update-status' }, 'VerifyingKeys', 'every API server uses the new keys', { after: verified });
}

function nextStep({ step, record }: KeyContext): KeyStep | undefined {
  const next = KEY_STEPS[KEY_STEPS.indexOf(step) + 1];
  return next !== undefined && positionsOf(record).includes(next) ? next : undefined;
}

/** Starts the first step of a stage together with that stage. */
export function enterStage(context: KeyContext, stage: OperationStage): Act | undefined {
  if (context.shared.stage === 'Pending')
    return moveTo(stepOfNodes(context) ?? 'Add', { members: context.nodes.map(memberOf) });
  const next = nextStep(context);
  return next !== undefined && STEP_STAGES[next] === stage ? moveTo(next) : undefined;
}

/** Moves to the step that the nodes' configs call for. The stage never goes back, even if the step does. */
export function followNodes(context: KeyContext): Decision | undefined {
  const step = stepOfNodes(context);
  if (step === context.step) return undefined;
  const { shared, observation } = context;
  // Take the earliest stage that the nodes have reached for any kind of secret in this operation.
  const reached = shared.tracks.flatMap((track) => track.reached?.(shared) ?? []);
  const stage = OPERATION_STAGES.find((each) => reached.includes(each)) ?? 'Accepting';
  if (step === undefined || (step !== 'Add' && !isAtLeast(stage, 'Issuing') && !isAtLeast(shared.stage, 'Issuing'))) {
    const message = `a control plane is ahead of step ${context.step}, and more than one step ahead of another node or secret`;
    return blockedBy({ reason: 'ForeignConfiguration', message });
  }
  const moving = moveTo(step);
  return isAtLeast(observation.operation.status.stage, stage)
    ? moving
    : { ...moving, effect: { kind: 'enter-stage', stage } };
}

/** The status changes at the start of a step. A step that removes keys keeps the result of the preceding rewrite. */
export function startOf(step: KeyStep): StatusPatch {
  return { ...UNVERIFIED, step, scannedAt: undefined, ...(!isRemoval(step) && { rewrite: undefined }) };
}

function moveTo(step: KeyStep, patch: StatusPatch = {}): Act {
  const message = `next step: ${STEP_WORDS[step]}`;
  return act({ kind: 'update-status' }, ROLLOUT_REASONS[step], message, { after: { ...startOf(step), ...patch } });
}

/**
 * The step that the nodes' configs call for, or `undefined` if they are too far apart. Nodes are ahead of the status
 * after the store was restored, and behind it after a node was. In both cases, a removal that is not complete starts
 * again from the step before it, because objects may have been written with the old key since. The removal of
 * leaked keys only goes forward.
 */
export function stepOfNodes(context: KeyContext): KeyStep | undefined {
  const indexes = context.nodes.map((node) => indexesOf(context, node));
  const slowest = Math.min(...indexes.map((each) => Math.max(...each)));
  const furthest = Math.max(...indexes.map((each) => Math.min(...each)));
  const recorded = POSITIONS.indexOf(context.step);
  const stepAt = (index: number): KeyStep | undefined => KEY_STEPS[index - 1];
  // Go back to `Promote` if every control plane has the old keys again, as when the only control plane was restored.
  // Stored objects may need those keys.
  const removal = POSITIONS.indexOf('Remove');
  if (recorded > removal && indexes.length > 0 && Math.max(...indexes.flat()) < removal) return 'Promote';
  const isFirstRemoval = stepAt(Math.max(furthest, recorded)) === 'Remove';
  if (isFirstRemoval && hasRemovedLeakedKeys(context)) return 'Remove';
  if (furthest <= recorded) return stepAt(isRemoval(context.step) && slowest < recorded - 1 ? recorded - 1 : recorded);
  const isUnfinished = isRemoval(stepAt(furthest)) && slowest < furthest;
  const found = isUnfinished ? furthest - 1 : furthest;
  const down = leftBehind(context);
  const isClose = context.nodes.every(
    (node) => down.includes(node) || Math.max(...indexesOf(context, node)) >= furthest - 1,
  );
  return found === recorded || isClose ? stepAt(found) : undefined;
}

function converged({ status, step, record, shared }: KeyContext): Decision | undefined {
  if (status.convergedAt !== undefined) return undefined;
  const after = { convergedAt: timestamp(shared), restart: undefined };
  // The test token is signed with the old private key, which is gone once the bundle is replaced.
  return record?.serviceAccount === undefined || record.bundleReplaced
    ? act({ kind: 'update-status' }, ROLLOUT_REASONS[step], 'every API server has loaded its keys', { after })
    : perform({ kind: 'verify-tokens', step }, 'VerifyingKeys', after);
}

/**
 * The external issuer whose published keys the user must update before the new key signs. `undefined` if the spec
 * already says how to wait.
 */
export function unpublishedIssuer(context: KeyContext): string | undefined {
  const { awaitApproval, tokenOverlapSeconds } = context.spec;
  return awaitApproval === undefined && tokenOverlapSeconds === undefined ? affectedIssuer(context) : undefined;
}

/** The external issuer whose published keys this rotation changes. */
export function affectedIssuer({ targets, nodes }: KeyContext): string | undefined {
  if (!changesSigner(targets)) return undefined;
  return nodes.map(({ keys }) => keys.value.externalIssuer).find((issuer) => issuer !== undefined);
}

function sameKmsKey(context: KeyContext): Decision | undefined {
  const blocker = kmsKeyShared(context);
  return blocker && blockedBy(blocker);
}

function approved(context: KeyContext): Decision | undefined {
  const issuer = unpublishedIssuer(context);
  if (context.spec.awaitApproval !== true && issuer === undefined) return undefined;
  const advice = swapsSigner(context)
    ? "before Talos 1.14, the cluster's /openid/v1/jwks gets the new key only in Issuing. Approve, and publish it there once the API servers have restarted"
    : "publish the cluster's /openid/v1/jwks there, then approve. Publish it again after the rotation, to remove the old key";
  const message =
    issuer === undefined
      ? 'every API server accepts the new keys; waiting for approval to use them'
      : `tokens name the external issuer ${issuer}; ${advice}`;
  return waitFor({ reason: 'WaitingApproval', message }, SETTLE_RECHECK_MS);
}
