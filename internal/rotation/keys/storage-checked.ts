import { blockedBy, type Decision } from '../decision.ts';
import { sinceLastChange } from '../hold.ts';
import { type KeyContext, perform } from './context.ts';
import { isRetryDue } from './retry.ts';
import { changesEncryption } from './targets.ts';

/** The interval between checks of the stored objects. It is long because each check takes a snapshot of etcd. */
const RECHECK_MS = 300_000;

/**
 * How long after a change Ichor waits before it looks for objects that an unready API server cannot decrypt. A healthy
 * API server restarts and becomes ready in less time.
 */
const START_MS = 45_000;

/** Before any node changes, finds what would stop the rewrite later. */
export function storageChecked(context: KeyContext): Decision | undefined {
  const { storageCheck } = context.status;
  if (context.record?.encryption === undefined) return undefined;
  if (storageCheck === undefined) return perform({ kind: 'check-storage' }, 'VerifyingKeys');
  const { problem } = storageCheck;
  if (problem === undefined) return undefined;
  return isRetryDue(context, storageCheck, RECHECK_MS)
    ? perform({ kind: 'check-storage' }, 'VerifyingKeys')
    : blockedBy(problem);
}

/**
 * An API server that starts without the key of one stored object never becomes ready, and does not say why. While the
 * rotation only waits for such a server, this looks for those objects and names them.
 */
export function withUnreadableNamed(context: KeyContext, decision: Decision): Decision {
  const { shared, status, targets, observation } = context;
  const isStuck = (decision.kind === 'wait' || decision.kind === 'blocked') && !observation.operation.spec.paused;
  if (!isStuck || !changesEncryption(targets) || !hasUnreadyServer(context)) return decision;
  if (sinceLastChange(shared) < START_MS) return decision;
  const { unreadable } = status;
  if (unreadable === undefined || isRetryDue(context, unreadable, RECHECK_MS))
    return { ...perform({ kind: 'find-unreadable' }, 'VerifyingKeys'), isRetry: true };
  const { message } = unreadable;
  return message === undefined ? decision : blockedBy({ reason: 'ObjectUnreadable', message });
}

/** Whether an API server answers that it is not ready, while every control plane's keys are known. */
export function hasUnreadyServer({ nodes, observation }: KeyContext): boolean {
  const isUnready = nodes.some(({ apiServer }) => apiServer?.known === true && !apiServer.value.ready);
  return isUnready && nodes.length === observation.machines.length;
}
