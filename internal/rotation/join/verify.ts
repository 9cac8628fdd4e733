import { isAtLeast } from '../../../api/v1alpha1/index.ts';
import { type Context, elapsedSince, firstOf, timestamp } from '../context.ts';
import { act, type Decision, waitFor } from '../decision.ts';
import { BEFORE_CHANGE } from '../gates/index.ts';
import { hold, sinceLastChange, unreadable } from '../hold.ts';
import type { Observation } from '../observation.ts';
import { allRefused } from '../refusals.ts';
import { isServing } from '../restart.ts';
import { anyOf, heldBy, joinOf, joinTargets, noteReturned } from './state.ts';
import { JOIN_DESCRIPTORS } from './targets.ts';

/**
 * Whether it is time to try the old and new tokens on the control planes. That happens at the end of Accepting, because
 * an old token would obtain certificates from the new CAs, and again at the end of the operation or of its abort.
 */
export function needsProbes(observation: Observation): boolean {
  const { metadata, status } = observation.operation;
  const { stage, caRotation } = status;
  const last = metadata.deletionTimestamp === undefined ? 'AwaitingCredentials' : 'Issuing';
  const isDue = stage === 'Finalizing' || (stage !== 'Pending' && isAtLeast(last, stage));
  const isAtRest = observation.machines.every(
    (node) =>
      node.join?.known && heldBy({ observation }, node, 'old').length === 0 && (!node.apiServer || isServing(node)),
  );
  return isDue && isAtRest && caRotation.etcdRebooting === undefined;
}

/** Revokes the old bootstrap token before any other change. Running kubelets use certificates and are not affected. */
export function revokeFirst(context: Context): Decision | undefined {
  const { observation } = context;
  if (observation.operation.status.joinRotation?.bootstrapTokenRevokedAt !== undefined) return undefined;
  if (!anyOf(joinTargets(observation), ({ hasSecret }) => hasSecret)) return undefined;
  return firstOf(BEFORE_CHANGE, context) === undefined ? revoke(context) : undefined;
}

/** How long the operation does other work before it retries a deletion that failed or was undone. */
const REVOKE_RETRY_MS = 45_000;

/**
 * Deletes the old bootstrap token's Secret if it has come back. Up to Talos 1.12, a control plane with the old config
 * creates the Secret again. So does a restore of etcd.
 */
export function revokeAgain(context: Context): Decision | undefined {
  const { spec, status } = context.observation.operation;
  const { hasOldSecret } = joinOf(context);
  if (spec.paused || !hasOldSecret?.known || !hasOldSecret.value) return undefined;
  const isRecent = elapsedSince(context, status.joinRotation?.bootstrapTokenRevokedAt) < REVOKE_RETRY_MS;
  return isRecent && ['RevokingToken', 'CallFailed'].includes(status.reason) ? undefined : revoke(context);
}

function revoke(context: Context): Decision {
  const tokens = joinTargets(context.observation).filter((target) => JOIN_DESCRIPTORS[target].hasSecret);
  const returned = noteReturned(context, tokens);
  const message = `deleting the Secret of the old bootstrap token${returned.returnedTokens ? ', which has come back' : ''}`;
  const mark = { bootstrapTokenRevokedAt: timestamp(context), ...returned };
  return act({ kind: 'delete-bootstrap-secret' }, 'RevokingToken', message, { mark });
}

/** How long Talos gets to create a token's Secret. From 1.13 it never does for an ID that the cluster has had before. */
const CREATION_MS = 60_000;

/**
 * Waits until every control plane refuses the old tokens and accepts the new ones. Deletes the old bootstrap token's
 * Secret if it has come back.
 */
export function oldTokensRefused(context: Context): Decision | undefined {
  const { probes, hasOldSecret, lacksNewSecret } = joinOf(context);
  if (probes === undefined) return waitFor({ reason: 'ProvingRefusal', message: 'trying the old and the new tokens' });
  if (hasOldSecret?.known === false) return unreadable(context, 'the old bootstrap token', hasOldSecret);
  if (hasOldSecret?.value === true) return revoke(context);
  if (lacksNewSecret && sinceLastChange(context) > CREATION_MS)
    return act({ kind: 'create-bootstrap-secret' }, 'ProvingRefusal', 'creating the Secret of the new bootstrap token');
  // If an old token is still accepted, wait before blocking: an API server caches a valid token for ten seconds.
  const accepted = probes.find(({ outcome }) => outcome === 'accepted');
  const cached = accepted && hold(context, { reason: 'ProvingRefusal', message: `${accepted.what}: still accepted` });
  return cached?.kind === 'wait' ? cached : allRefused(context, probes);
}
