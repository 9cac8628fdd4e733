// What stands in the way of a drain. It has a random stream of its own, so the rest of a seed does not depend on it.
import { createRandom, type Random } from '../../../internal/simulator/index.ts';
import type { Mishap } from './mishaps.ts';
import type { Scenario } from './scenario.ts';
import { weighted } from './weighted.ts';
import { type AppSpec, PINNED_NODE } from './world/model.ts';

/** Within a drain's default timeout, beyond it, killed at the end of the grace period, and quick despite a long one. */
const SLOW_STOPS = [
  { stop: 100, graceSeconds: 120 },
  { stop: 360, graceSeconds: 600 },
  { stop: 360, graceSeconds: 600 },
  { stop: 900, graceSeconds: 400 },
  { stop: 10, graceSeconds: 1_800 },
];

/** Adds obstacles to most of the scenarios that drain nodes. */
export function withObstacles(scenario: Scenario): Scenario {
  const { seed, flags, apps, controlPlanes, workers } = scenario;
  const random = createRandom(seed, 'obstacles');
  if (!flags.includes('etcd') || controlPlanes + workers === 1 || random.chance(0.15)) return scenario;
  // The checks of restarts and repairs assume that a pod stops at once.
  const share = flags.startsWith('--only etcd') ? 1.4 / apps.length : 0;
  return {
    ...scenario,
    apps: apps.map((app) => (app.kind !== 'DaemonSet' && random.chance(share) ? withObstacle(random, app) : app)),
    cordoned: weighted(random, { none: 10, [PINNED_NODE]: 1, w1: Math.min(workers, 1) }),
    ...(random.chance(0.6) && { mishap: drawMishap(random, controlPlanes) }),
    ...(random.chance(0.25) && { onBlock: 'rerun' }),
  };
}

function withObstacle(random: Random, app: AppSpec): AppSpec {
  const isFree = app.placement === undefined;
  const obstacles = {
    slow: () => random.pick(SLOW_STOPS),
    'slow-and-tied': () => ({ ...random.pick(SLOW_STOPS), placement: 'pinned' }),
    hangs: () => ({ stop: 'hangs' }),
    finalizer: () => ({ stop: 'finalizer' }),
    large: () => ({ placement: 'large' }),
    refused: () => ({ webhook: { code: random.pick([400, 403, 429]) } }),
    migrates: () => ({ webhook: { code: 429, movesInSeconds: random.pick([30, 200]) } }),
  };
  const which = weighted(random, {
    slow: 2,
    'slow-and-tied': 3,
    hangs: 2,
    finalizer: Number(app.kind === 'Deployment'),
    large: isFree ? 4 : 0,
    refused: 2,
    migrates: isFree && app.replicas === 1 && !app.budget ? 3 : 0,
  });
  return { ...app, ...obstacles[which]() };
}

function drawMishap(random: Random, controlPlanes: number): Mishap {
  const what = weighted(random, {
    pause: 3,
    timeout: 3,
    'ctrl-c': 1,
    kill: 1,
    abort: 1,
    'replica-fails': 3,
    'node-fails': 3,
  });
  const step = weighted(random, { drain: 2, reboot: what === 'node-fails' ? 2 : 1 });
  return {
    what,
    stage: what === 'abort' ? 'Accepting' : random.pick(['Accepting', 'Dropping']),
    during: { step, node: random.pick([PINNED_NODE, `cp${random.between(1, controlPlanes)}`]) },
    seconds: random.between(0, step === 'drain' ? random.pick([8, 8, 40]) : 10),
    ...(what === 'timeout' && random.chance(0.5) && { times: 3 }),
    ...(what === 'node-fails' && { offSeconds: random.pick([90, 1_200]) }),
  };
}
