// Clusters whose nodes or quota have little memory to spare.
import { createRandom, type Random } from '../../../internal/simulator/index.ts';
import { KEY, POLL, REBOOTS } from './builders.ts';
import type { Scenario } from './scenario.ts';
import { weighted } from './weighted.ts';
import type { AppSpec } from './world/model.ts';
import { NODE_MEMORY } from './world/room.ts';

const NAMES = 'alder birch cedar hazel larch maple rowan spruce'.split(' ');

/** Drains or restarts on a full cluster, without a mishap. */
export function fullScenarioOf(seed: number): Scenario {
  const random = createRandom(seed, 'full cluster');
  const isRestart = random.chance(0.25);
  const size = weighted(random, isRestart ? { '1+0': 1, '1+1': 1 } : { '1+1': 3, '1+2': 2, '3+0': 3 });
  const theme = weighted(random, { none: 3, priorities: 3, quota: isRestart ? 4 : 1, autoscaler: isRestart ? 0 : 2 });
  const [controlPlanes, workers] = size.split('+').map(Number);
  const nodes = [...['cp1', 'cp2', 'cp3'].slice(0, controlPlanes), ...['w1', 'w2'].slice(0, workers)];
  const free = new Map(nodes.map((name) => [name, NODE_MEMORY - random.pick([0, 0, 1, 3])]));
  const apps = NAMES.flatMap((name) => {
    const app: AppSpec = {
      ...drawApp(random, name, isRestart),
      priority: theme === 'priorities' ? random.pick([0, 0, 100, 1_000]) : undefined,
    };
    return placed(random, app, free) ?? [];
  });
  const used = apps.reduce((sum, { memory, replicas }) => sum + memory * replicas, 0);
  return {
    seed,
    controlPlanes,
    workers,
    flags: isRestart ? KEY : REBOOTS,
    apps,
    ...(theme === 'quota' && { quota: used + random.pick([0, 2]) }),
    ...(theme === 'autoscaler' && { autoscales: true }),
    ...(!isRestart && random.chance(0.5) && { bootSeconds: 120 }),
  };
}

function drawApp(random: Random, name: string, isRestart: boolean): AppSpec {
  const kind = weighted(random, { Deployment: 2, StatefulSet: 1 });
  return {
    name,
    kind,
    replicas: random.pick([1, 1, 1, kind === 'Deployment' ? 2 : 3]),
    startSeconds: random.pick([10, 10, 25, 60, 120]),
    containers: [isRestart ? [{ ...POLL, every: 60, token: 'never' }] : []],
    hasRole: isRestart || undefined,
    memory: random.pick([1, 1, 2, 3, 5]),
    placement: weighted(random, { none: 3, local: Number(kind === 'StatefulSet') }),
    budget: random.chance(0.15) ? { maxUnavailable: 1 } : undefined,
  };
}

/** Keeps as many replicas as fit, and takes their memory from `free`. */
function placed(random: Random, app: AppSpec, free: Map<string, number>): AppSpec | undefined {
  const startsOn: string[] = [];
  while (startsOn.length < app.replicas) {
    const fitting = [...free.keys()].filter((name) => free.get(name) >= app.memory);
    if (fitting.length === 0) break;
    const node = random.pick(fitting);
    free.set(node, free.get(node) - app.memory);
    startsOn.push(node);
  }
  return startsOn.length > 0 ? { ...app, replicas: startsOn.length, startsOn } : undefined;
}
