import { createRandom } from '../../internal/simulator/index.ts';
import type { Circumstances, Scenario } from './harness/index.ts';
import { BUNDLE_TEXTS, KEY_FLAWS } from './ports/index.ts';

/** Dates just before a leap day, the overflow of 32-bit Unix time, and the last year of ASN.1 UTCTime. */
export const DATES = ['2028-02-28T23:59:50Z', '2038-01-19T03:14:00Z', '2049-12-31T23:59:50Z'] as const;

/** Sometimes adds one unusual circumstance that a rotation must survive. Uses its own random stream. */
export function circumstancesOf({ seed, targets, controlPlanes }: Scenario): Circumstances {
  const random = createRandom(seed, 'swarm/circumstances');
  if (!random.chance(0.2)) return {};
  const forMs = random.between(1_000, 60_000);
  return random.pick<Circumstances>([
    { date: random.pick(DATES) },
    { skew: { machine: `cp${random.between(1, controlPlanes)}`, aheadMs: random.pick([-60_000, 60_000]) } },
    { keySource: { target: random.pick(targets), flaw: random.pick(KEY_FLAWS), forMs } },
    // Ichor refuses to start if the bundle contains the certificate twice, so that format is omitted.
    targets.includes('etcd') ? { etcdBundle: random.pick(BUNDLE_TEXTS.filter((text) => text !== 'twice')) } : {},
  ]);
}
