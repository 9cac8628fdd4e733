import type { Durations } from '../../rotation/ca/plan-durations.ts';
import type { AuditEntry } from '../../store/index.ts';

/** A reboot that took longer than this is assumed to include a wait for the user, and is ignored. */
const LONGEST_REBOOT_MS = 20 * 60_000;

/**
 * The median time from a control plane's reboot request until the cluster was healthy again, from the audit trail of
 * earlier rotations. The median discounts reboots that waited for the user. Empty if no node has rebooted.
 */
export function measuredDurations(trail: readonly AuditEntry[]): Partial<Durations> {
  const took: number[] = [];
  const requested = new Map<string, number>();
  for (const { time, operation, effect, machine, phase, outcome } of trail) {
    const key = `${operation}/${machine}`;
    const at = Date.parse(time);
    // A repeated reboot is measured from the first request.
    if (effect === 'reboot' && phase === 'before' && !requested.has(key)) requested.set(key, at);
    // A reboot ends at the uncordon, or when the evacuation hook is asked to readmit the node: hook time does not
    // count.
    const isWhole =
      (effect === 'readmit' && phase === 'before') || (effect === 'uncordon' && phase === 'after' && outcome === 'ok');
    if (!isWhole) continue;
    const lasted = at - (requested.get(key) ?? Number.NaN);
    requested.delete(key);
    if (lasted > 0 && lasted <= LONGEST_REBOOT_MS) took.push(lasted);
  }
  const rebootMs = took.sort((a, b) => a - b)[Math.floor(took.length / 2)];
  return rebootMs === undefined ? {} : { rebootMs };
}
