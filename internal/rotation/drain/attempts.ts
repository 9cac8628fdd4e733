import type { CaRotationStatus, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { LONGEST_DRAIN_TIMEOUT_SECONDS, RESUMED_ANNOTATION } from '../../../api/v1alpha1/nodes.ts';
import type { Context } from '../context.ts';
import { blockedBy, type Decision, type StatusPatch } from '../decision.ts';
import { fix, resumeWith, run } from '../remedies/remedy.ts';
import { isUrgent } from '../workloads/restart.ts';
import { drainTimeoutMs } from './policy.ts';
import { hasStuckPod } from './progress.ts';
import { remediesFor } from './stuck-pods.ts';
import { notBack } from './workloads.ts';

// Every drain stops applications. So whatever ends one early, Ichor cordons a node at most twice for one reboot, unless
// the owner has acted in between.

const MOST_ATTEMPTS = 2;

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

function countOf(operation: TalosOperation, node: string): number {
  return countedAttempts(operation).find(({ machine }) => machine === node)?.count ?? 0;
}

/** Whether only the owner can allow another cordon of this node. A leak response has no limit. */
export function isOutOfAttempts(operation: TalosOperation, node: string): boolean {
  return !isUrgent(operation) && countOf(operation, node) >= MOST_ATTEMPTS;
}

/** Counts one more attempt. */
export function withAttempt(operation: TalosOperation, machine: string): StatusPatch {
  const { generation, annotations } = operation.metadata;
  const resumedAt = annotations[RESUMED_ANNOTATION];
  const own = {
    machine,
    count: countOf(operation, machine) + 1,
    generation,
    ...(resumedAt !== undefined && { resumedAt }),
  };
  return { drainAttempts: [...(withoutAttempts(operation, machine).drainAttempts ?? []), own] };
}

/** Forgets the attempts of a node that has rebooted. */
export function withoutAttempts(operation: TalosOperation, node: string): StatusPatch {
  const others = countedAttempts(operation).filter(({ machine }) => machine !== node);
  return { drainAttempts: others.length > 0 ? others : undefined };
}

/**
 * Blocks before a third drain. It also saves the second while a workload that stalled the first is still down, or a dry
 * run of its eviction is still refused.
 */
export function stalled(context: Context, node: string): Decision | undefined {
  const { operation, reboot } = context.observation;
  const { drainStall, drainStartedAt } = context.status;
  if (drainStartedAt !== undefined || isUrgent(operation) || countOf(operation, node) === 0) return undefined;
  const stall = drainStall?.machine === node ? drainStall : undefined;
  const { pods = [], down = [] } = reboot?.workloads?.known ? reboot.workloads.value : {};
  const isCause = ({ owner }: { readonly owner: string }): boolean => stall?.causes.includes(owner) === true;
  const [held, awaited] = [pods.filter(isCause), down.filter((each) => isCause(each) && !hasStuckPod(each, pods))];
  const isFinal = isOutOfAttempts(operation, node);
  if (!isFinal && awaited.length === 0 && !held.some(({ refusal }) => refusal)) return undefined;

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
    message: `${node}: Ichor stopped its drain${isFinal ? ' twice' : ''}${why}`,
    remedies: stall?.causes.length
      ? [...(remedies ?? ([fix('Fix the cause that the message names.')] as const)), again, longer]
      : [again],
  });
}
