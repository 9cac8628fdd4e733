import { settledSince, timestamp } from '../context.ts';
import { act, type Decision, waitFor } from '../decision.ts';
import { hold } from '../hold.ts';
import { someNames } from '../names.ts';
import { movableAddresses } from '../virtual-ip.ts';
import type { KeyContext } from './context.ts';
import type { TokenNode } from './observation.ts';

/** How long a restarted kubelet gets to renew the tokens. It normally takes seconds. */
const RENEWAL_MS = 60_000;

/** How long client libraries cache a token file. */
const CACHE_MS = 60_000;

/** The share of the nodes whose kubelets restart at once, after the first. */
const SHARE_AT_ONCE = 0.1;

const RENEWED_CHECK = 'Tokens of running pods';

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
    ...(movesAddress && { virtualIpMovedAt: requestedAt }),
  };
  const message = `${machine}: restarting the kubelet to renew the tokens of its pods, which keep running`;
  return act({ kind: 'restart-kubelet', machine }, 'AwaitingTokens', message, { after });
}

/** Records for the report on which nodes the renewal was verified. */
export function recordRenewal({ shared, status }: KeyContext, nodes: readonly TokenNode[]): Decision | undefined {
  const { evidence = [] } = status;
  const others = nodes.filter(({ state }) => state !== 'renewed').map(({ name }) => name);
  const message = `the running pods on ${nodes.length - others.length} of ${nodes.length} nodes have tokens of the new key${others.length > 0 ? `; not verified on ${someNames(others)}` : ''}`;
  if (nodes.length === 0 || evidence.some((each) => each.message === message)) return undefined;
  const entry = { check: RENEWED_CHECK, time: timestamp(shared), message };
  const after = { evidence: [...evidence.filter(({ check }) => check !== RENEWED_CHECK), entry] };
  return act({ kind: 'update-status' }, 'AwaitingTokens', message, { after });
}

/** How much longer a client may use the token that it read just before the renewal. */
export function cachedForMs({ shared, status }: KeyContext): number {
  const renewedAt = status.kubeletRestarts?.at(-1)?.requestedAt ?? status.convergedAt;
  return Math.min(CACHE_MS, shared.settings.tokenWaitLimitMs ?? CACHE_MS) - settledSince(shared, renewedAt);
}
