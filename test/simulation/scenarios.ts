import type { CaTarget } from '../../api/v1alpha1/index.ts';
import { BRISK, createRandom, type Random } from '../../internal/simulator/index.ts';
import type { Happening, Scenario } from './harness/index.ts';
import { OUTCOMES } from './ports/index.ts';
import { ambushOf } from './swarm-ambush.ts';
import { circumstancesOf } from './swarm-circumstances.ts';
import { withMaintenance } from './swarm-maintenance.ts';
import { viewFaultsOf } from './swarm-views.ts';

/** The simulated cluster sizes, each as `control planes+workers`. */
export const TOPOLOGIES = ['1+0', '1+1', '3+0', '3+1', '3+2', '5+0'] as const;

/** The target sets that get their own runs: each CA alone, pairs that interact, and all CAs. */
export const TARGET_SETS: readonly (readonly CaTarget[])[] = [
  ['talos'],
  ['kubernetes'],
  ['etcd'],
  ['kubernetes-aggregator'],
  ['talos', 'kubernetes'],
  ['etcd', 'kubernetes-aggregator'],
  ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'],
];

/** The remaining target sets. The set of all CAs also covers the interactions between their members. */
export const OTHER_TARGET_SETS: readonly (readonly CaTarget[])[] = [
  ['talos', 'etcd'],
  ['talos', 'kubernetes-aggregator'],
  ['kubernetes', 'etcd'],
  ['kubernetes', 'kubernetes-aggregator'],
  ['talos', 'kubernetes', 'etcd'],
  ['talos', 'kubernetes', 'kubernetes-aggregator'],
  ['talos', 'etcd', 'kubernetes-aggregator'],
  ['kubernetes', 'etcd', 'kubernetes-aggregator'],
];

/** A scenario of this shape without any fault. */
export function plain(topology: string, targets: readonly CaTarget[], seed = 1): Scenario {
  const [controlPlanes = 1, workers = 0] = topology.split('+').map(Number);
  return { seed, controlPlanes, workers, targets };
}

const HOUR_MS = 3_600_000;

/** A random scenario for a seed, with a different mix of faults in every run (swarm testing) and with user actions. */
export function swarm(seed: number): Scenario {
  const random = createRandom(seed, 'swarm');
  const base = plain(random.pick(TOPOLOGIES), random.pick(TARGET_SETS), seed);
  const isLegacy = random.chance(0.3);
  const outcomes = OUTCOMES.filter((outcome) => outcome !== 'ok' && random.chance(0.5));
  return withMaintenance({
    ...base,
    ...(isLegacy ? { shape: 'legacy' } : {}),
    ...(outcomes.length === 0 ? {} : { faultRate: random.pick([0, 0.01, 0.03, 0.08, 0.2]), outcomes }),
    ...(random.chance(0.2) ? { spec: { restartWorkloads: 'Rolling' } } : {}),
    happenings: [...happeningsOf(random, base), ...changesOfControlPlanes(seed, base), ...viewFaultsOf(base)],
    ...goingBack(seed, base),
    ...circumstancesOf(base),
    ...ambushOf(base),
    ...(createRandom(seed, 'swarm/third-ca').chance(0.15) && { thirdCa: true }),
    ...(createRandom(seed, 'swarm/virtual-ip').chance(0.3) && { virtualIp: true }),
  });
}

/**
 * The same scenario with short delays, and with its events moved earlier to match. It needs a fifth of the reconciles.
 */
export function shortened(scenario: Scenario): Scenario {
  const sooner = (scenario.happenings ?? []).map((each) => ({ ...each, at: Math.round(each.at / SOONER) }));
  return {
    ...scenario,
    happenings: sooner,
    timing: BRISK,
    settings: { ...scenario.settings, aggregatorSettleMs: 20_000, authenticationWatchMs: 20_000 },
  };
}

const SOONER = 3;

/** Sometimes restores a node's original disk, or only reboots it, after the rotation. Uses its own random stream. */
function goingBack(seed: number, { controlPlanes, workers }: Scenario): Pick<Scenario, 'afterwards'> {
  const random = createRandom(seed, 'swarm/afterwards');
  if (!random.chance(0.15)) return {};
  const number = random.between(1, controlPlanes + workers);
  const machine = number <= controlPlanes ? `cp${number}` : `w${number - controlPlanes}`;
  return { afterwards: [{ at: 1_000, what: random.pick(['restore', 'restore', 'reboot'] as const), machine }] };
}

/**
 * Events in which control planes leave, join or are replaced. They use their own random stream, so a seed's other
 * events do not change. The cluster starts with at least three control planes and always keeps two, so these events
 * never destroy it.
 */
function changesOfControlPlanes(seed: number, { controlPlanes }: Scenario): Happening[] {
  const random = createRandom(seed, 'swarm/control-planes');
  if (controlPlanes < 3 || !random.chance(0.4)) return [];
  const machine = `cp${random.between(1, controlPlanes)}`;
  const other = `cp${random.between(1, controlPlanes)}`;
  const at = random.between(1_000, 600_000);
  const later = at + random.between(20_000, 300_000);
  const forMs = random.between(5_000, 120_000);
  const how = random.pick(['reset', 'lost'] as const);
  const leaves: Happening = { at, what: 'leave', machine, how, forMs };
  const joins: Happening = { at: later, what: 'join', name: 'joined-cp', role: 'controlplane' };
  const isReplaced = random.chance(0.5);
  if (isReplaced) {
    const replaces = { what: 'replace', with: random.pick(['born', 'last'] as const), forMs } as const;
    const next: Happening[] =
      other === machine || random.chance(0.6) ? [] : [{ at: later, machine: other, ...replaces }];
    return [{ at, machine, ...replaces }, ...next];
  }
  const isLast = other === machine || controlPlanes === 3;
  return random.pick([
    [leaves],
    [leaves, joins],
    [joins],
    isLast ? [leaves, joins] : [leaves, { at: later, what: 'leave', machine: other, how: 'reset', forMs }],
  ] as const) as Happening[];
}

function happeningsOf(random: Random, base: Scenario): Happening[] {
  const count = random.pick([0, 0, 1, 1, 2, 3]);
  const planes = Array.from({ length: base.controlPlanes }, (_, index) => `cp${index + 1}`);
  const workers = Array.from({ length: base.workers }, (_, index) => `w${index + 1}`);
  const all = [...planes, ...workers];
  return Array.from({ length: count }, (_, index): Happening => {
    const at = random.between(1_000, 600_000);
    const forMs = random.between(5_000, 120_000);
    const machine = random.pick(all);
    const makers: readonly (() => Happening)[] = [
      () => ({ at, what: 'reboot', machine }),
      () => ({ at, what: 'power-loss', machine, forMs }),
      () => ({ at, what: 'cut-off', machine, forMs }),
      () => ({ at, what: 'etcd-stop', machine: random.pick(planes), forMs }),
      () => ({ at, what: 'edit', machine }),
      () => ({ at, what: 'cut-etcd' }),
      () => ({ at, what: 'leader' }),
      () => ({ at, what: 'alarm', forMs }),
      () => ({ at, what: 'pause', forMs }),
      () => ({ at, what: 'clock', byMs: random.pick([-300_000, -60_000, 60_000, HOUR_MS]) }),
      () => ({ at, what: 'delete' }),
      () => ({ at, what: 'learner', forMs }),
      () => ({ at, what: 'state-full', machine, forMs }),
      // A single control plane is never restored from an old disk, because no other member has its etcd data.
      ...(planes.length === 1 ? [] : [(): Happening => ({ at, what: 'restore', machine: random.pick(planes) })]),
      () => ({ at, what: 'damage', to: random.pick(['gone', 'cut']), forMs }),
      // The last node that pods could move to never leaves, because their disruption budget would block the drain for
      // ever.
      ...(workers.length === 0 || all.length === 2
        ? []
        : [
            (): Happening => ({ at, what: 'join', name: `joined${index}` }),
            (): Happening => ({ at, what: 'leave', machine: random.pick(workers) }),
          ]),
    ];
    return random.pick(makers)();
  });
}

/** A CA rotation with short boots and settle times. It takes a fifth of the reconciles. */
export function brisk(topology: string, targets: Scenario['targets'], more: Partial<Scenario> = {}): Scenario {
  const settings = { aggregatorSettleMs: 20_000, authenticationWatchMs: 20_000, ...more.settings };
  return { ...plain(topology, targets), timing: BRISK, ...more, settings };
}
