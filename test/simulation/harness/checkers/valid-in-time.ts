import type { Checker } from '../run.ts';

/** The skew that certificates are backdated for; a machine that is refused for less is waited for. */
const TOLERATED_MS = 300_000;

/** S1: no machine is brought to serve a certificate that the others will refuse for long as not yet valid. */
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
