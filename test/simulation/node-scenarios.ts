import { createRandom, type Random } from '../../internal/simulator/index.ts';
import type { Happening, Scenario } from './harness/index.ts';
import { keySwarm } from './key-scenarios.ts';
import { rotationSwarm } from './rotation-scenarios.ts';
import { shortened, swarm } from './scenarios.ts';

const DAY_MS = 86_400_000;

/** About how long a shortened rotation takes for each control plane. */
const MS_PER_CONTROL_PLANE = 60_000;

/**
 * A random rotation of any type in which nodes change permanently, so that the simulated operator must help. Calls fail
 * as in `swarm`, and there are no other events.
 */
export function nodeSwarm(seed: number): Scenario {
  const random = createRandom(seed, 'swarm/nodes');
  const drawn = shortened(random.pick([swarm, keySwarm, rotationSwarm, rotationSwarm])(seed));
  const { controlPlanes, workers, targets, shape, settings, timing, outcomes, spec } = drawn;
  const base = {
    ...{ seed, targets, settings: { ...settings }, timing: { ...timing } },
    controlPlanes: controlPlanes === 1 && random.chance(0.7) ? 3 : controlPlanes,
    workers: Math.max(1, workers),
    ...(shape && { shape }),
    ...(spec && { spec }),
    ...(outcomes && { outcomes, faultRate: random.pick([0, 0, 0.01]) }),
    operator: random.pick(['ordinary', 'frugal'] as const),
  };
  return { ...base, ...random.pick(changesOf(random, base)) };
}

function changesOf(random: Random, { controlPlanes, spec }: Scenario): Pick<Scenario, 'happenings' | 'spec'>[] {
  const at = random.between(500, controlPlanes * MS_PER_CONTROL_PLANE);
  const later = at + random.between(5_000, 120_000);
  const plane = `cp${random.between(1, controlPlanes)}`;
  const machine = random.pick([plane, 'w1']);
  const off = (forMs: number, from = at): Happening => ({ at: from, what: 'power-loss', machine: 'w1', forMs });
  const ofPlanes: Happening[][] = [
    [{ at, what: 'lose', machine: plane }],
    [{ at, what: 'lose', machine: plane }],
    [
      { at, what: 'lose', machine: plane },
      { at: later, what: 'delete' },
    ],
    [{ at, what: 'lose', machine: plane }, off(DAY_MS, later)],
    [{ at, what: 'replace', machine: plane, with: random.pick(['born', 'last'] as const), forMs: later - at }],
    [{ at, what: 'leave', machine: plane, how: random.pick(['reset', 'lost'] as const), forMs: later - at }],
    [{ at, what: 'join', name: 'joined-cp', role: 'controlplane' }],
    [{ at, what: 'power-loss', machine: plane, forMs: DAY_MS }],
  ];
  const ofAny: Happening[][] = [
    [{ at, what: 'lose', machine: 'w1' }],
    [off(DAY_MS)],
    [{ at, what: 'join', name: 'joined0' }],
    [{ at, what: 'move', machine, address: '10.5.0.99' }],
    [{ at, what: 'move', machine: 'w1', name: 'joined-w1' }],
  ];
  const excluded = { ...spec, excludeNodes: ['w1'] };
  return [
    ...[...(controlPlanes > 1 ? ofPlanes : []), ...ofAny].map((happenings) => ({ happenings })),
    // An excluded worker that returns in any stage.
    { spec: excluded, happenings: [off(at, 0)] },
    { spec: excluded, happenings: [off(later - at)] },
  ];
}
