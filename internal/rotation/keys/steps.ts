import { isAtLeast, KEY_STEPS, type KeyStage, type KeyStep } from '../../../api/v1alpha1/index.ts';
import { timestamp } from '../context.ts';
import { blockedBy, type Decision, SETTLE_RECHECK_MS, type StatusPatch, waitFor } from '../decision.ts';
import { hold } from '../hold.ts';
import { acting, firstOf, type KeyContext, type KeyRule, perform } from './context.ts';
import { STEP_WORDS } from './effects.ts';
import { survivingPodsReady } from './gates.ts';
import { kmsKeyShared } from './kms.ts';
import { indexesOf, positionsOf } from './position.ts';
import { rewritten } from './rewritten.ts';
import { ROLLOUT_REASONS, rollOut, UNVERIFIED } from './rollout.ts';
import { isRemoval, POSITIONS } from './route.ts';
import { changesSigner } from './targets.ts';
import { oldTokensGone, overlapOver } from './tokens.ts';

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
  Promote: [entered('Rewriting'), rewritten, oldTokensGone, overlapOver],
  Remove: [entered('Finalizing')],
  PromoteFinalName: [rewritten],
  RemoveTemporaryName: [],
};

/** Rolls the current step out, verifies it and moves on. */
export function runStep(context: KeyContext): Decision {
  const { step, record, shared } = context;
  const decision = rollOut(context, step) ?? firstOf([converged, ...AFTER_ROLLOUT[step]], context);
  if (decision !== undefined) return decision;
  const next = KEY_STEPS[KEY_STEPS.indexOf(step) + 1];
  if (next !== undefined && positionsOf(record).includes(next)) return moveTo(context, next);
  const unready = survivingPodsReady(context);
  if (unready !== undefined) return hold(shared, unready);
  return (
    rewritten(context) ??
    acting({ kind: 'update-status' }, 'VerifyingKeys', 'every API server uses the new keys', {
      verifiedAt: timestamp(shared),
    })
  );
}

/** The status for the start of a step. A removal keeps the result of the rewrite that preceded it. */
export function startOf(step: KeyStep): StatusPatch {
  return { ...UNVERIFIED, step, scannedAt: undefined, ...(!isRemoval(step) && { rewrite: undefined }) };
}

/** Starts a step. The stage never goes back, even if the step does. */
export function moveTo({ observation }: KeyContext, step: KeyStep, patch: StatusPatch = {}): Decision {
  const stage = STEP_STAGES[step];
  const isReached = isAtLeast(observation.operation.status.stage, stage);
  return acting(
    isReached ? { kind: 'update-status' } : { kind: 'enter-stage', stage },
    ROLLOUT_REASONS[step],
    `next step: ${STEP_WORDS[step]}`,
    { ...startOf(step), ...patch },
  );
}

/**
 * The step that the nodes' configs call for, or `undefined` if they are too far apart. Nodes are ahead of the status
 * after the store was restored, and behind it after a node was. In both cases, a removal that is not complete starts
 * again from the step before it, because objects may have been written with the old key since.
 */
export function stepOfNodes(context: KeyContext): KeyStep | undefined {
  const indexes = context.nodes.map((node) => indexesOf(context, node));
  const slowest = Math.min(...indexes.map((each) => Math.max(...each)));
  const furthest = Math.max(...indexes.map((each) => Math.min(...each)));
  const recorded = POSITIONS.indexOf(context.step);
  const stepAt = (index: number): KeyStep | undefined => KEY_STEPS[index - 1];
  if (furthest <= recorded) return stepAt(isRemoval(context.step) && slowest < recorded - 1 ? recorded - 1 : recorded);
  const isUnfinished = isRemoval(stepAt(furthest)) && slowest < furthest;
  const found = isUnfinished ? furthest - 1 : furthest;
  return found === recorded || furthest - slowest <= 1 ? stepAt(found) : undefined;
}

function converged({ status, step, record, shared }: KeyContext): Decision | undefined {
  if (status.convergedAt !== undefined) return undefined;
  const after = { convergedAt: timestamp(shared), restart: undefined };
  // The old private key, which signs the test token, leaves with the old bundle.
  return record?.serviceAccount === undefined || record.bundleReplaced
    ? acting({ kind: 'update-status' }, ROLLOUT_REASONS[step], 'every API server has loaded its keys', after)
    : perform({ kind: 'verify-tokens', step }, 'VerifyingKeys', after);
}

function entered(stage: KeyStage): KeyRule {
  return ({ observation }) =>
    isAtLeast(observation.operation.status.stage, stage)
      ? undefined
      : acting({ kind: 'enter-stage', stage }, 'StageProved', 'every API server is verified');
}

/** The external issuer whose published keys the operator must update before the new key signs, unless the spec says how to wait. */
export function unpublishedIssuer({ spec, targets, nodes }: KeyContext): string | undefined {
  if (!changesSigner(targets) || spec.awaitApproval !== undefined || spec.tokenOverlapSeconds !== undefined)
    return undefined;
  return nodes.map(({ keys }) => keys.value.externalIssuer).find((issuer) => issuer !== undefined);
}

function sameKmsKey(context: KeyContext): Decision | undefined {
  const blocker = kmsKeyShared(context);
  return blocker && blockedBy(blocker);
}

function approved(context: KeyContext): Decision | undefined {
  const issuer = unpublishedIssuer(context);
  if (context.spec.awaitApproval !== true && issuer === undefined) return undefined;
  const message =
    issuer === undefined
      ? 'every API server accepts the new keys; waiting for approval to use them'
      : `tokens name the external issuer ${issuer}; publish the cluster's /openid/v1/jwks there, then approve`;
  return waitFor({ reason: 'WaitingApproval', message }, SETTLE_RECHECK_MS);
}
