import type { Checker } from '../run.ts';

/**
 * How long a certificate may remain not yet valid. This is the clock skew by which certificates are backdated, and
 * Ichor waits for a node that is rejected for a shorter time.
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
