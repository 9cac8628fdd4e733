import { createRandom, type Random } from '../../../internal/simulator/index.ts';
import { withLongWaits } from './long-waits.ts';
import type { Mishap } from './mishaps.ts';
import { withObstacles } from './obstacles.ts';
import { weighted } from './weighted.ts';
import { type AppSpec, type ClientSpec, isOrdered, isStateful, type RoomSpec } from './world/model.ts';

/** All inputs of one run. */
export interface Scenario extends Readonly<RoomSpec> {
  readonly seed: number;
  readonly controlPlanes: number;
  readonly workers: number;
  /** The Talos version. Defaults to 1.14.1. */
  readonly version?: string;
  /** The flags of `ichor cluster rotate`. */
  readonly flags: string;
  readonly apps: readonly AppSpec[];
  /** How long a node is off during its reboot, if longer than a virtual machine. */
  readonly bootSeconds?: number;
  /** A node that the owner has cordoned before the rotation. */
  readonly cordoned?: string;
  readonly mishap?: Mishap;
  /** What the owner does about a block, in place of its first remedy. `rerun` first repeats the command, as cron would. */
  readonly onBlock?: 'skip' | 'start-again' | 'rerun';
  /** What the owner does about an alarm, in place of its step. */
  readonly onAlarm?: 'dismiss' | 'delete';
}

const NAMES = ['alder', 'birch', 'cedar', 'maple'];
const CROWD = 'acacia aspen beech cherry hazel larch linden poplar rowan spruce walnut willow'.split(' ');

const START_SECONDS = [3, 3, 10, 10, 10, 25, 25, 60, 120, 180];

/** Three quarters of the seeds reboot nodes. */
export function scenarioOf(seed: number): Scenario {
  const only = createRandom(seed, 'reboots').chance(0.5) ? 'etcd' : undefined;
  const scenario = withLongWaits(withObstacles(plainScenarioOf(seed, only)));
  // Talos 1.15 reboots no node for the etcd CA, so the seeds that are about drains stay on 1.14.
  const isLatest = !scenario.flags.includes('etcd') && createRandom(seed, 'version').chance(0.5);
  return isLatest ? { ...scenario, version: '1.15.0' } : scenario;
}

/** A seed's scenario, without what stands in the way of its drains. `only` replaces the secrets that it draws. */
export function plainScenarioOf(seed: number, only?: string): Scenario {
  const random = createRandom(seed, 'applications');
  const drawn = weighted(random, {
    kubernetes: 5,
    'service-account': 6,
    etcd: 8,
    'kubernetes,service-account': 1,
    'kubernetes,etcd': 2,
    'service-account,etcd': 1,
    'kubernetes,service-account,etcd': 1,
  });
  const targets = only ?? drawn;
  const size = targets.includes('etcd')
    ? { '3+0': 4, '3+1': 2, '1+2': 2, '1+1': 2, '1+0': 1 }
    : { '3+0': 1, '1+1': 2, '1+0': 2 };
  const [controlPlanes, workers] = weighted(random, size).split('+').map(Number);
  const policy = weighted(random, { system: 4, needed: targets.includes('service-account') ? 16 : 2, rolling: 1 });
  const more = weighted(random, { none: 23, '--compromised': 1, '--drain never': targets.includes('etcd') ? 1 : 0 });
  // `needed` is the default. A leak response refuses `system`, and has a default of its own.
  const hasPolicy = targets !== 'etcd' && policy !== (more === '--compromised' ? 'system' : 'needed');
  const apps: AppSpec[] = [];
  for (const name of NAMES.slice(0, random.between(2, 4))) {
    const app = drawApp(random, name, controlPlanes, workers);
    apps.push(withNeed(random, app, apps));
  }
  // Only a drain treats a dozen applications differently from a few.
  if (targets.includes('etcd') && random.chance(0.2))
    for (const name of CROWD) apps.push(withNeed(random, drawSingle(random, name), apps));
  return {
    seed,
    controlPlanes,
    workers,
    flags: [`--only ${targets}`, hasPolicy && `--restart-policy ${policy}`, more].filter(Boolean).join(' '),
    apps,
    mishap: drawMishap(random),
    onBlock: weighted(random, { none: 3, skip: 2, 'start-again': 1 }),
    onAlarm: weighted(random, { none: 6, dismiss: 1, delete: 1 }),
  };
}

function drawMishap(random: Random): Mishap | undefined {
  const what = weighted(random, {
    none: 4,
    kill: 1,
    abort: 1,
    'no-return': 2,
    crash: 2,
    rollover: 2,
    'failed-repair': 3,
  });
  if (what === undefined) return undefined;
  const stages = {
    abort: ['Accepting'],
    'no-return': ['Pending', 'Accepting', 'Issuing'],
    rollover: ['Issuing', 'Done', 'Done'],
    'failed-repair': ['Done'],
  }[what] ?? ['Accepting', 'Issuing', 'Dropping'];
  const stage = random.pick<string>(stages);
  return {
    what,
    stage,
    seconds: stage === 'Done' ? random.between(30, 170) : random.between(0, random.pick([15, 90])),
  };
}

/** Sometimes makes an application need an earlier one, unless that is out of order from the start. */
function withNeed(random: Random, app: AppSpec, earlier: readonly AppSpec[]): AppSpec {
  const usable = earlier.filter(({ past, needs }) => !needs && past !== 'sick-replica' && past !== 'crash-loop');
  return usable.length > 0 && random.chance(0.15) ? { ...app, needs: random.pick(usable).name } : app;
}

/** One of a home lab's many small applications, which never call the API. */
function drawSingle(random: Random, name: string): AppSpec {
  const kind = weighted(random, { Deployment: 3, StatefulSet: 1 });
  const placement = weighted(random, { none: 10, pinned: 1, local: Number(kind === 'StatefulSet') });
  return { name, kind, replicas: 1, startSeconds: random.pick([3, 10, 20, 20, 60]), containers: [[]], placement };
}

function drawApp(random: Random, name: string, controlPlanes: number, workers: number): AppSpec {
  const kind = weighted(random, { Deployment: 5, StatefulSet: 3, DaemonSet: 1, Database: 1 });
  const [isDeployment, hasDisks] = [kind === 'Deployment', isStateful({ kind })];
  const onControlPlanes = workers > 0 && random.chance(0.2);
  const replicas = random.pick(hasDisks ? [1, 1, 2, 3, 3, 3, 3, 5] : [1, 1, 1, 2, 2, 3]);
  const fitsApart = kind !== 'DaemonSet' && replicas <= controlPlanes + (onControlPlanes ? 0 : workers);
  const readiness = weighted(random, { none: 6, api: 1, leader: isDeployment && replicas > 1 ? 2 : 0 });
  const containers = Array.from({ length: random.pick([1, 1, 2]) }, () => drawContainer(random));
  const isParallel = kind === 'StatefulSet' && random.chance(0.3);
  // The pods of an ordered StatefulSet start one by one, and must all have started within the history.
  const turns = isOrdered({ kind, isParallel }) ? replicas : 1;
  const app = {
    name,
    kind,
    replicas,
    startSeconds: random.pick(START_SECONDS.filter((seconds) => seconds * turns <= 360)),
    isParallel: isParallel || undefined,
    containers,
    hasRole: containers.flat().length > 0 || random.chance(0.3),
    onControlPlanes: onControlPlanes || undefined,
    placement: weighted(random, {
      none: 4,
      apart: Number(fitsApart),
      local: hasDisks ? 2 : 0,
      pinned: Number(kind !== 'DaemonSet'),
    }),
    readiness,
  };
  // A rolling update or a budget would wait for a standby for ever.
  if (readiness === 'leader') return { ...app, strategy: 'Recreate' };
  const budgets = [
    { minAvailable: 1 },
    { minAvailable: Math.floor(replicas / 2) + 1 },
    { maxUnavailable: 1 },
    { maxUnavailable: 1 },
  ];
  return {
    ...app,
    strategy: weighted(random, { none: 5, Recreate: Number(isDeployment), OnDelete: kind === 'StatefulSet' ? 3 : 0 }),
    // maxUnavailable needs a scale subresource, which the custom resource lacks.
    budget:
      kind !== 'DaemonSet' && random.chance(0.3)
        ? random.pick(budgets.slice(0, kind === 'Database' ? 2 : undefined))
        : undefined,
    past: weighted(random, {
      none: 7,
      young: 4,
      'failed-pod': isDeployment ? 2 : 0,
      'sick-replica': 2,
      'crash-loop': 1,
    }),
  };
}

function drawContainer(random: Random): ClientSpec[] {
  const clients = drawClients(random);
  // A library may ask the API server something as its program starts, under a user agent of its own.
  return random.chance(0.15) ? [...clients, { calls: 'start', every: 1, token: 'never', ca: 'never' }] : clients;
}

function drawClients(random: Random): ClientSpec[] {
  const calls = weighted(random, { none: 2, watch: 4, poll: 4, demand: 2 });
  if (calls === undefined) return [];
  const rereads = (): Pick<ClientSpec, 'token' | 'ca'> => ({
    token: weighted(random, { quickly: 4, slowly: 1, never: 2 }),
    ca: weighted(random, { quickly: 1, slowly: 1, never: 2 }),
  });
  const every = random.pick({ watch: [60, 300, 300], poll: [5, 15, 15, 30, 60, 2_400], demand: [5, 10] }[calls]);
  const first = { calls, every, ...rereads() };
  if (calls === 'demand') return [first];
  const more = weighted(random, { none: 5, second: calls === 'watch' ? 4 : 2, ends: 1 });
  if (more === undefined) return [first];
  if (more === 'ends') return [{ ...first, endsAt: random.between(-300, 600) }];
  if (calls === 'poll') return [first, { calls, every: random.pick([5, 15, 30, 60]), ...rereads() }];
  // A second client under the same user agent, such as the scrape beside Prometheus's discovery.
  const second = { calls: 'poll', every: 15, token: rereads().token, ca: 'quickly' } as const;
  const quirk = weighted(random, { leads: 3, none: 5, caches: 2 });
  return [first, { ...second, ...(quirk === 'leads' && { leads: true }), ...(quirk === 'caches' && { ca: 'never' }) }];
}
