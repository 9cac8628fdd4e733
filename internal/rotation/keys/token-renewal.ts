import { settledSince, timestamp } from '../context.ts';
import { act, countDown, type Decision, waitFor } from '../decision.ts';
import { hold } from '../hold.ts';
import { someNames } from '../names.ts';
import { movableAddresses } from '../virtual-ip.ts';
import { shownName } from '../workloads/names.ts';
import { TOKEN_REREAD_MS } from '../workloads/token-habit.ts';
import type { KeyContext } from './context.ts';
import type { TokenHolder, TokenNode } from './observation.ts';

/** How long a restarted kubelet gets to renew the tokens. It normally takes seconds. */
const RENEWAL_MS = 60_000;

/** How long after a renewal the logs get to show that a workload has given up its old token. */
export const EVIDENCE_MS = 180_000;

/** The share of the nodes whose kubelets restart at once, after the first. */
const SHARE_AT_ONCE = 0.1;

/** The checks in the evidence: for a renewal that was verified on every node, and on only some. */
const RENEWED = 'Tokens of running pods';
const PARTLY_RENEWED = 'Tokens of some running pods';

/**
 * Restarts, once, each kubelet whose pods keep running with a token of the old key. A new kubelet renews every token.
 * A node whose kubelet has restarted for another reason, such as a new Kubernetes CA, already has the new ones.
 */
export function renewTokens(context: KeyContext, nodes: readonly TokenNode[]): Decision | undefined {
  const { shared, status } = context;
  const { kubeletRestarts = [] } = status;
  const restartOf = ({ name }: TokenNode): string | undefined =>
    kubeletRestarts.find(({ machine }) => machine === name)?.requestedAt;
  const restarted = nodes.filter((node) => restartOf(node) !== undefined);
  const busy = restarted.filter(
    (node) => node.state !== 'renewed' && settledSince(shared, restartOf(node)) < RENEWAL_MS,
  );
  const failed = restarted.find((node) => node.state === 'no-kubelet' && !busy.includes(node));
  if (failed !== undefined)
    return hold(shared, {
      reason: 'NodeNotReady',
      message: `${failed.name}: its kubelet is unhealthy after a restart`,
      subject: { node: failed.name },
    });

  const next = nodes.find((node) => node.state === 'old' && !restarted.includes(node));
  const isPlane = context.observation.machines.some(({ name }) => name === next?.name);
  const isProved = restarted.some(({ state }) => state === 'renewed');
  const atOnce = isProved && !isPlane ? Math.ceil(nodes.length * SHARE_AT_ONCE) : 1;
  if (next !== undefined && busy.length < atOnce) return restart(context, next.name);
  if (busy.length === 0) return undefined;
  const message = `${someNames(busy.map(({ name }) => name))}: checking the tokens that the restarted kubelet writes`;
  return waitFor({ reason: 'AwaitingTokens', message });
}

function restart({ shared, status, nodes }: KeyContext, machine: string): Decision {
  const requestedAt = timestamp(shared);
  const movesAddress = nodes.some(({ name, talos }) => name === machine && movableAddresses(talos.value).length > 0);
  // This is stored after the call. If Ichor is killed in between, the tokens show whether the restart happened.
  const after = {
    kubeletRestarts: [...(status.kubeletRestarts ?? []), { machine, requestedAt }],
    evidence: (status.evidence ?? []).filter((each) => !isRenewal(each)),
    ...(movesAddress && { virtualIpMovedAt: requestedAt }),
  };
  const message = `${machine}: restarting the kubelet to renew the tokens of its pods, which keep running`;
  return act({ kind: 'restart-kubelet', machine }, 'AwaitingTokens', message, { after });
}

/** Records when, and on which nodes, the renewal was verified. */
export function recordRenewal({ shared, status }: KeyContext, nodes: readonly TokenNode[]): Decision | undefined {
  const { evidence = [] } = status;
  const others = nodes.filter(({ state }) => state !== 'renewed').map(({ name }) => name);
  const message = `the running pods on ${nodes.length - others.length} of ${nodes.length} nodes have tokens of the new key${others.length > 0 ? `; not verified on ${someNames(others)}` : ''}`;
  const check = others.length === 0 ? RENEWED : PARTLY_RENEWED;
  if (nodes.length === 0 || evidence.some((each) => each.check === check)) return undefined;
  const entry = { check, time: timestamp(shared), message };
  const after = { evidence: [...evidence.filter((each) => !isRenewal(each)), entry] };
  return act({ kind: 'update-status' }, 'AwaitingTokens', message, { after });
}

/** How much longer a client may use the token that it read just before the renewal was verified. */
export function cachedForMs(context: KeyContext): number {
  const verifiedAt = context.status.evidence?.find(isRenewal)?.time;
  return leftOf(context, TOKEN_REREAD_MS, verifiedAt ?? renewalAskedAt(context));
}

/** Whether the logs may still show that a workload has taken up its renewed token. */
export function isUndecided(context: KeyContext, { tokenHabit, isRenewed }: TokenHolder): boolean {
  return tokenHabit === 'may-reread' && isRenewed === true && leftOf(context, EVIDENCE_MS, renewalAskedAt(context)) > 0;
}

/** Waits for the undecided workloads. */
export function awaitRereads(context: KeyContext, holders: readonly TokenHolder[]): Decision | undefined {
  const open = holders.filter((each) => isUndecided(context, each)).map(({ owner }) => shownName(owner));
  if (open.length === 0) return undefined;
  const leftMs = leftOf(context, EVIDENCE_MS, renewalAskedAt(context));
  const message = `waiting up to ${Math.ceil(leftMs / 1_000)} s to see whether these workloads reread their tokens, which spares them a restart: ${someNames(open)}`;
  return countDown({ reason: 'AwaitingTokens', message }, leftMs);
}

function isRenewal({ check }: { readonly check: string }): boolean {
  return check === RENEWED || check === PARTLY_RENEWED;
}

function renewalAskedAt({ status }: KeyContext): string | undefined {
  return status.kubeletRestarts?.at(-1)?.requestedAt ?? status.convergedAt;
}

function leftOf({ shared }: KeyContext, waitMs: number, since: string | undefined): number {
  return Math.min(waitMs, shared.settings.tokenWaitLimitMs ?? waitMs) - settledSince(shared, since);
}
