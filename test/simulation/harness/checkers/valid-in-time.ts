import type { Checker } from '../run.ts';

/**
 * How far in the future a served certificate's validity may start. It equals the time by which certificates are
 * backdated for clock skew. Ichor waits out any shorter delay.
 */
const TOLERATED_MS = 300_000;

/**
 * Checks invariant S1: Ichor makes no node serve a certificate that other nodes will reject as not yet valid for a long
 * time.
 */
export function validInTime(): Checker {
  return {
    property: 'S1 valid in time',
    check({ world }) {
      const now = world.clock.monotonic();
      for (const { name, apiValidFrom } of world.machines()) {
        if (apiValidFrom - now <= TOLERATED_MS) continue;
        return `${name} serves a certificate that is not valid for another ${Math.round((apiValidFrom - now) / 60_000)} minutes`;
      }
      return undefined;
    },
  };
}
