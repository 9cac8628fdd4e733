import type { Certificate } from '../../pkg/pki/index.ts';
import type { VirtualClock } from './virtual-clock.ts';

const starts = new WeakMap<VirtualClock, number>();

/**
 * Records when a simulation started. Nodes count time from this point, so later jumps of the wall clock affect only
 * Ichor's host.
 */
export function startTrueTime(clock: VirtualClock): void {
  starts.set(clock, clock.now() - clock.monotonic());
}

/** Whether the nodes refuse what this CA has signed, because it has expired. */
export function hasExpired(clock: VirtualClock, ca: Certificate | undefined): boolean {
  return ca !== undefined && ca.notAfter < (starts.get(clock) ?? 0) + clock.monotonic();
}

/** The CA that is valid longest. */
export function lastToExpire(cas: readonly Certificate[]): Certificate | undefined {
  return cas.toSorted((a, b) => b.notAfter - a.notAfter)[0];
}
