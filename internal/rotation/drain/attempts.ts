import type { CaRotationStatus, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { LONGEST_DRAIN_TIMEOUT_SECONDS, RESUMED_ANNOTATION } from '../../../api/v1alpha1/nodes.ts';
import type { Context } from '../context.ts';
import { blockedBy, type Decision, type StatusPatch } from '../decision.ts';
import type { MachineObservation, Observation } from '../observation.ts';
import { workloadsOf } from '../reboot/model.ts';
import { fix, resumeWith, run } from '../remedies/remedy.ts';
import { isUrgent } from '../workloads/restart.ts';
import { oldPodsOf } from './old-pods.ts';
import { drainTimeoutMs } from './policy.ts';
import { hasCordoned, hasReached } from './progress.ts';
import { remediesFor } from './stuck-pods.ts';
import { notBack } from './workloads.ts';

// Every drain stops applications. So whatever ends one early, Ichor cordons a node at most twice for one reboot, unless
// the owner has acted in between. An attempt is free if the next one need not stop the same pods again.

const MOST_ATTEMPTS = 2;

/** The limit with the free attempts. */
const MOST_CORDONS = 10;

type Attempts = NonNullable<CaRotationStatus['drainAttempts']>;

/** The attempts that were made since the owner last changed the spec or resumed the operation. */
export function countedAttempts({ metadata, status }: TalosOperation): Attempts {
  const { drainAttempts, drainStall: stall } = status.caRotation;
  // Ichor 0.9.0 recorded only the stall.
  const earlier: Attempts = stall
    ? [{ machine: stall.machine, count: stall.isRepeated ? 2 : 1, generation: stall.generation }]
    : [];
  return (drainAttempts ?? earlier).filter(
    ({ generation, resumedAt }) =>
      generation === metadata.generation && resumedAt === metadata.annotations[RESUMED_ANNOTATION],
  );
}

function attemptsOf(operation: TalosOperation, node: string): { readonly count: number; readonly free?: number } {
  const { count = 0, free } = countedAttempts(operation).find(({ machine }) => machine === node) ?? {};
  return { count, ...(free && { free }) };
}

/** Whether only the owner can allow another cordon of this node. A leak response has no limit. */
export function isOutOfAttempts(operation: TalosOperation, node: string): boolean {
  const { count, free = 0 } = attemptsOf(operation, node);
  return !isUrgent(operation) && (count - free >= MOST_ATTEMPTS || count >= MOST_CORDONS);
}

/** Says how often the drain of a node has stopped, as an addition to "stopped". */
export function timesText(operation: TalosOperation, node: string): string {
  const { count } = attemptsOf(operation, node);
  return count > 2 ? ` ${count} times` : count === 2 ? ' twice' : '';
}

/** Counts one more attempt. */
export function withAttempt(operation: TalosOperation, machine: string): StatusPatch {
  const { generation, annotations } = operation.metadata;
  const resumedAt = annotations[RESUMED_ANNOTATION];
  const { count, ...free } = attemptsOf(operation, machine);
  const own = { machine, count: count + 1, ...free, generation, ...(resumedAt !== undefined && { resumedAt }) };
  return { drainAttempts: [...(withoutAttempts(operation, machine).drainAttempts ?? []), own] };
}

/** Records the workloads of the pods whose eviction was accepted. A pod that was not examined stands for itself. */
export function withEvicted(observation: Observation, evicted: readonly string[]): StatusPatch {
  const { drainEvicted = [] } = observation.operation.status.caRotation;
  const owners = evicted.map((name) => workloadsOf(observation).pods.find(({ pod }) => pod === name)?.owner ?? name);
  return owners.length > 0 ? { drainEvicted: [...new Set([...drainEvicted, ...owners])] } : {};
}

/** Settles the attempt that is ending without a reboot. */
export function afterAttempt(context: Context, machine: MachineObservation): StatusPatch {
  const { operation } = context.observation;
  const { drainStartedAt, evacuation } = context.status;
  // An evacuation that ends before its cordon has moved data for nothing, so it counts as an attempt too.
  if (drainStartedAt === undefined) return evacuation ? withAttempt(operation, machine.name) : {};
  const isFree = hasCordoned(context.status, machine) ? hasOnlyMoved(context, machine) : evacuation === undefined;
  const drainAttempts = countedAttempts(operation).map((each) =>
    each.machine === machine.name ? { ...each, free: (each.free ?? 0) + 1 } : each,
  );
  return isFree && drainAttempts.length > 0 ? { drainAttempts } : {};
}

/** Whether the drain has evicted pods, and each has a successor on another node. */
function hasOnlyMoved({ observation, status }: Context, { node }: MachineObservation): boolean {
  const { drainEvicted = [], readyBefore = [], downForReboot } = status;
  // Without the cordon, a successor may be on the same node.
  if (!node.known || !node.value?.cordoned || !observation.reboot?.workloads?.known || downForReboot) return false;
  const { pods, down } = workloadsOf(observation);
  const hasMoved = (owner: string): boolean =>
    readyBefore.some((each) => each.owner === owner) &&
    down.every((each) => each.owner !== owner || hasReached(each, 'placed', 'started')) &&
    pods.every((each) => each.owner !== owner || !each.bypassesCordon || each.state === 'terminating');
  return drainEvicted.length > 0 && drainEvicted.every(hasMoved);
}

/** Forgets the attempts of a node that has rebooted. */
export function withoutAttempts(operation: TalosOperation, node: string): StatusPatch {
  const others = countedAttempts(operation).filter(({ machine }) => machine !== node);
  return { drainAttempts: others.length > 0 ? others : undefined };
}

/**
 * Blocks once the attempts are spent. It also saves the next one while a workload that stalled the last is still down,
 * its pod is still within its grace period, or a dry run of its eviction is still refused.
 */
export function stalled(context: Context, node: string): Decision | undefined {
  const { operation } = context.observation;
  const { drainStall, drainStartedAt } = context.status;
  if (drainStartedAt !== undefined || isUrgent(operation) || attemptsOf(operation, node).count === 0) return undefined;
  const stall = drainStall?.machine === node ? drainStall : undefined;
  const { pods, down } = workloadsOf(context.observation);
  const isCause = ({ owner }: { readonly owner: string }): boolean => stall?.causes.includes(owner) === true;
  const held = pods.filter(isCause);
  const awaited = down.filter(isCause).filter((each) => {
    const { areStuck, areAll } = oldPodsOf(each, pods);
    return !areStuck && !areAll;
  });
  const isHeld = held.some(({ refusal, state, hasStopped }) => refusal || (state === 'terminating' && !hasStopped));
  const isFinal = isOutOfAttempts(operation, node);
  if (!isFinal && awaited.length === 0 && !isHeld) return undefined;

  const { remedies } = held.length === 0 && awaited.length > 0 ? notBack(context, awaited) : remediesFor(context, held);
  const again = run('Drain the node again, once the cause is fixed. With kubectl, set spec.paused and unset it.', [
    'operation',
    'resume',
  ]);
  const minutes = Math.ceil((3 * drainTimeoutMs(operation, context.settings)) / 60_000);
  const value = Math.min(minutes * 60, LONGEST_DRAIN_TIMEOUT_SECONDS);
  const longer = resumeWith(context, 'If the pods only need more time, drain the node again with a longer timeout.', {
    flags: ['--drain-timeout', `${value / 60}m`],
    field: 'spec.drainTimeoutSeconds',
    value,
  });
  const why = stall ? `, and removed its own cordon: ${stall.message}` : '';
  return blockedBy({
    reason: 'DrainingControlPlane',
    subject: { node },
    message: `${node}: Ichor stopped its drain${isFinal ? timesText(operation, node) : ''}${why}`,
    remedies: stall?.causes.length
      ? [...(remedies ?? ([fix('Fix the cause that the message names.')] as const)), again, longer]
      : [again],
  });
}
