import { createRandom } from '../../internal/simulator/index.ts';
import type { Ambush } from './harness/ambush.ts';
import type { Happening, Scenario } from './harness/index.ts';

/** How long Ichor stays down after a crash: from a pod's rescheduling to a laptop's hour of sleep. */
const ABSENCES_MS = [30_000, 330_000, 600_000, 3_600_000];

/**
 * Adds a fault just after one of Ichor's steps for half of the seeds. For about a third, Ichor also stays down for a
 * long time after each crash.
 */
export function ambushOf(
  { seed, controlPlanes, workers, targets }: Scenario,
  hasKeys = false,
): Pick<Scenario, 'ambush' | 'awayMs'> {
  const random = createRandom(seed, 'swarm/ambush');
  const absence = random.chance(0.3) ? { awayMs: random.pick(ABSENCES_MS) } : {};
  if (random.chance(0.5)) return absence;
  const after = random.pick<Ambush['after']>([
    'apply',
    'verification',
    ...(controlPlanes > 1 ? (['stop'] as const) : []),
    ...(targets.includes('etcd') ? (['marker', 'marker'] as const) : []),
    ...(hasKeys ? (['last-verification'] as const) : []),
  ]);
  const steps = { 'last-verification': 1, verification: 5, marker: 2 * controlPlanes }[after as string];
  const plane = `cp${random.between(1, controlPlanes)}`;
  const machine = workers > 0 && random.chance(0.25) ? 'w1' : plane;
  const at = random.pick([0, random.between(0, 5_000), random.between(0, 60_000)]);
  const forMs = random.pick([random.between(5_000, 120_000), random.between(300_000, 600_000)]);
  const happenings = random.pick<Happening[]>([
    [],
    [{ at, what: 'power-loss', machine, forMs }],
    [{ at, what: 'etcd-stop', machine: plane, forMs }],
    [{ at, what: 'etcd-stop', machine: plane, forMs }],
    [{ at, what: 'revert', machine, steps: random.pick([1, 2, 9]) }],
    [{ at, what: 'delete' }],
  ]);
  const skip = random.between(0, (steps ?? 3 * controlPlanes) - 1);
  return { ...absence, ambush: { after, skip, kills: happenings.length === 0 || random.chance(0.6), happenings } };
}
