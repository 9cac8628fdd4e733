import type { Reason } from '../../api/v1alpha1/index.ts';
import { isTwoStagesBehind } from './ca/behind.ts';
import { type Context, controlPlanes, elapsedSince, isKnown } from './context.ts';
import {
  type Blocker,
  blockedBy,
  type Decision,
  PROVING_RECHECK_MS,
  RECHECK_MS,
  type Wait,
  waitFor,
} from './decision.ts';
import { mayAdviseReboot } from './reboot/quorum.ts';

/** The faults that may pass by themselves. Any other blocks at once. */
const PASSES: ReadonlySet<Reason> = new Set<Reason>([
  'MachineUnknown',
  'MachineUntrusted',
  'MachineListIncomplete',
  'KubernetesUnknown',
  'EtcdNotWhole',
  'TimeServerUnreachable',
  'EtcdPkiNotLoaded',
  'ApiServerNotReady',
  'NodeNotReady',
  'ControlPlanePodNotReady',
  'ProvingMachine',
  'RenewingTalosAccess',
  'SettlingAggregator',
  'PublishingRootCA',
  'PublishingRootCABundle',
  'KubeletCertificatePending',
  'VirtualIpLost',
  'ResettingAuthentication',
  'ProvingRefusal',
  'MeshDown',
]);

/** Waits for a fault that may pass by itself, and blocks if it lasts. Before the start, every fault blocks. */
export function hold(context: Context, blocker: Blocker): Decision {
  if (!passesByItself(blocker) || context.stage === 'Pending') return blockedBy(withLikelyCause(context, blocker));
  const recheckAfterMs = ['ProvingMachine', 'VirtualIpLost'].includes(blocker.reason) ? PROVING_RECHECK_MS : RECHECK_MS;
  return waitAtMost(context, blocker, { limitMs: context.settings.graceMs, recheckAfterMs });
}

/** Waits, and later blocks, because something could not be read from Kubernetes. */
export function unreadable(context: Context, what: string, { message }: { readonly message: string }): Decision {
  return hold(context, { reason: 'KubernetesUnknown', message: `${what}: ${message}` });
}

/** How long to wait, and how often to look. A wait whose `progress` has a new value starts again. */
interface Patience {
  readonly limitMs: number;
  readonly recheckAfterMs: number;
  readonly progress?: readonly string[];
}

/** Waits until the same reason has been reported for the same nodes for `limitMs`, and then blocks. */
export function waitAtMost(
  context: Context,
  blocker: Blocker,
  { limitMs, recheckAfterMs, progress = [] }: Patience,
): Decision {
  const { now } = context.observation;
  const { waits } = context.status;
  const cause = [blocker.reason, ...(blocker.machines ?? []), ...progress].join(' ');
  // Earlier releases stored no causes, and timed every wait from the last change.
  const start = waits === undefined ? now - sinceLastChange(context) : now;
  const stored = waits?.find((each) => each.cause === cause);
  const end = stored === undefined ? start + limitMs : Date.parse(stored.until);
  if (now >= end) return blockedBy(withLikelyCause(context, blocker));
  const limit = { cause, until: new Date(end).toISOString() };
  return { ...waitFor(blocker, recheckAfterMs), limit, ...(stored && { waitedMs: limitMs - (end - now) }) };
}

/**
 * The faults being waited on, with their deadlines, to store after this reconcile. They accumulate until there is
 * progress, so alternating faults still block the operation.
 */
export function waitsAfter(waits: readonly Wait[], decision: Decision, now: number): Wait[] {
  if (decision.kind === 'blocked') return waits.filter(({ until }) => Date.parse(until) <= now);
  // An action clears the deadlines, unless it is a retry or repeats the step that Ichor is waiting on.
  if (decision.kind === 'act')
    return waits.filter(({ cause }) => decision.isRetry || cause.split(' ')[0] === decision.reason);
  if (decision.kind !== 'wait') return [];
  const { limit, reason } = decision;
  // A wait without a limit shows that the faults are over, unless a call has failed or the same step has begun again.
  if (limit === undefined) return waits.filter(({ cause }) => reason === 'CallFailed' || cause === reason);
  return waits.some(({ cause }) => cause === limit.cause) ? [...waits] : [...waits, limit];
}

/** The faults of nodes that answer but are unhealthy. */
const MADE_UNWELL = new Set<Reason>(['ProvingMachine', 'EtcdNotWhole', 'ApiServerNotReady', 'NodeNotReady']);

/**
 * Adds a hint to the message if another control plane is two stages behind. A control plane on old CAs can break other
 * nodes: it may lead etcd, or sign their kubelets' certificates.
 */
function withLikelyCause(context: Context, blocker: Blocker): Blocker {
  const left = controlPlanes(context)
    .filter(isKnown)
    .find((machine) => isTwoStagesBehind(context, machine));
  if (left === undefined || !MADE_UNWELL.has(blocker.reason) || blocker.machines?.includes(left.name)) return blocker;
  const cure = mayAdviseReboot(context, left, true)
    ? ': copy the CAs from another control plane into its config and reboot it (etcd may be without quorum until it is back)'
    : '';
  const hint = `${left.name} is back on old CAs and may be the cause${cure}`;
  return { ...blocker, message: `${blocker.message}; ${hint}` };
}

/** Whether the fault may pass without the user's help. */
export function passesByItself(blocker: Blocker): boolean {
  return PASSES.has(blocker.reason);
}

/** Milliseconds since Ichor last changed a node or entered a stage. */
export function sinceLastChange(context: Context): number {
  const { applied, etcdRestartedAt, etcdRebootEndedAt, stageStartedAt, apidRestarts = [] } = context.status;
  const retired = context.status.retiredNodes?.at(-1);
  const times = [
    ...applied.map((each) => each.appliedAt),
    etcdRestartedAt,
    etcdRebootEndedAt,
    stageStartedAt,
    apidRestarts.at(-1)?.requestedAt,
    retired?.replacedAt ?? retired?.retiredAt,
  ];
  return Math.min(...times.map((time) => elapsedSince(context, time)));
}
