import { rolloutOf, type TalosOperation } from '../../api/v1alpha1/index.ts';
import type { Clock } from '../../pkg/clock/index.ts';
import type { MachineObservation } from '../rotation/observation.ts';

/** The clock that an operation's settle times and deadlines are measured with. */
export interface OperationTime {
  /** Milliseconds since the epoch. Within one process it passes as the monotonic clock does. */
  now(operation: TalosOperation): number;
  /** The value of `now` when this process first observed the operation. */
  since(operation: TalosOperation): number;
}

/**
 * Creates the clock for operations. The status stores settle times and deadlines as wall-clock times, so that they
 * survive a restart. But the wall clock can be corrected: setting it back an hour would prolong a wait by an hour, and
 * setting it forward would end the wait at once. So after an operation is first observed, its time advances with the
 * monotonic clock. It starts at the wall-clock time, but never before the latest event in the status.
 */
export function createOperationTime(clock: Clock): OperationTime {
  const begun = new Map<string, { readonly time: number; readonly passed: number }>();
  function beginning(operation: TalosOperation): { readonly time: number; readonly passed: number } {
    const { uid } = operation.metadata;
    const known = begun.get(uid);
    if (known !== undefined) return known;
    const first = { time: Math.max(clock.now(), lastWritten(operation)), passed: clock.monotonic() };
    begun.set(uid, first);
    return first;
  }
  return {
    now(operation) {
      const { time, passed } = beginning(operation);
      return Math.floor(clock.monotonic() - passed + time);
    },
    since: (operation) => Math.floor(beginning(operation).time),
  };
}

/** The time of the latest event in the status. Deadlines are left out, because they are in the future. */
function lastWritten({ status }: TalosOperation): number {
  const { caRotation, conditions, history } = status;
  const times = [
    ...conditions.map((each) => each.lastTransitionTime),
    ...history.map((each) => each.time),
    ...rolloutOf(status).applied.map((each) => each.appliedAt),
    rolloutOf(status).stageStartedAt,
    caRotation.etcdRestartedAt,
    caRotation.etcdRebootSince,
    caRotation.drainStartedAt,
    caRotation.drainTriedAt,
    caRotation.drainProgressAt,
    caRotation.evacuation?.since,
    caRotation.evacuation?.answer?.at,
  ];
  return Math.max(...times.map((time) => (time === undefined ? 0 : Date.parse(time))), 0);
}

/** A smaller correction of the wall clock does not count as a jump. */
const JUMP_MS = 5_000;

/**
 * The status patch that records a forward jump of this host's clock, if there was one. The next process starts from the
 * wall clock, and must not count the jump as time waited.
 */
export function clockJump({ status }: TalosOperation, aheadMs: number): { clockJumpMs: number } | undefined {
  return aheadMs > (status.caRotation.clockJumpMs ?? 0) + JUMP_MS ? { clockJumpMs: Math.ceil(aheadMs) } : undefined;
}

/**
 * A smaller lead over the nodes' clocks is ignored, because a kubelet's Lease is only accurate to about ten seconds.
 */
const LEASE_RESOLUTION_MS = 15_000;

/**
 * The error of this host's clock: the stored jump, or its lead over every node's clock. Such a lead reveals a jump that
 * happened while no process was running.
 */
export function clockErrorMs({ status }: TalosOperation, machines: readonly MachineObservation[]): number {
  const ready = machines.flatMap(({ node }) => (node.known && node.value?.ready ? [-node.value.clockAheadMs] : []));
  const leadMs = ready.length === 0 ? 0 : Math.min(...ready);
  return Math.max(status.caRotation.clockJumpMs ?? 0, leadMs > LEASE_RESOLUTION_MS ? leadMs : 0);
}
