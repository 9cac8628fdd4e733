import { isCaTarget, JOIN_TARGETS, TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import { shapeFor } from '../../../internal/simulator/configuration.ts';
import { createRandom, type Random } from '../../../internal/simulator/index.ts';
import { type ClusterSpec, type Journey, PASTS, type Request, type Step, type Stop } from './journey.ts';
import { type Event, plotOf } from './plot.ts';

/**
 * Generates a random journey from a seed. The cluster is seldom larger than the steps need, because every node adds run
 * time.
 */
export function journeyOf(seed: number, store?: Journey['store']): Journey {
  const random = createRandom(seed, 'journey');
  const usual = requestOf(random);
  // Prefer leaks of join secrets. Any other leak needs a rotation of all nine secrets, which takes as long as four
  // small journeys.
  const plot = plotOf(random, random.chance(isJoinOnly(usual) ? 0.8 : 0.1) ? 'leak' : 'rotate');
  const cluster = clusterOf(random, plot, isJoinOnly(usual));
  const steps = plot.map((event, index) =>
    stepOf(random, event, cluster, index < 3 || random.chance(0.6) ? usual : requestOf(random)),
  );
  // Drop scheduled rotations if the user supplies a bundle, because they would generate other secrets.
  const hasBundle = steps.some((step) => 'to' in step && step.to !== undefined);
  const drawn = steps.filter((step) => !hasBundle || step.do !== 'schedule');
  return {
    seed,
    store,
    cluster,
    steps: withRoutine(seed, withWriteBack(seed, drawn), usual),
    isFrugal: random.chance(0.5),
    // A repository is rare, because Ichor then runs git before each write.
    folder: random.chance(0.5) ? undefined : random.chance(0.25) ? 'in-git' : 'own-rules',
  };
}

/** Sometimes the owner's tool writes the old files back, at any time after the first rotation has begun. */
function withWriteBack(seed: number, steps: readonly Step[]): readonly Step[] {
  const random = createRandom(seed, 'journey/write-back');
  if (!random.chance(0.2)) return steps;
  const first = steps.findIndex((step) => step.do === 'rotate' || step.do === 'leak');
  const exporting: Step[] = random.chance(0.3) ? [{ do: 'export' }] : [];
  const step: Step = { do: 'write-back', back: random.pick([1, 2, 9]) };
  return steps.toSpliced(random.between(first + 1, steps.length), 0, ...exporting, step);
}

/** Randomly adds routine steps: a backup at the start, and another rotation of the same secrets at the end. */
function withRoutine(seed: number, steps: readonly Step[], { only }: Request): Step[] {
  const random = createRandom(seed, 'journey/routine');
  const backup: Step[] = steps[0]?.do !== 'backup' && random.chance(0.4) ? [{ do: 'backup' }] : [];
  const prunes = only?.includes('etcd-encryption') === true;
  const again: Step[] = [{ do: 'power-on' }, { do: 'follow' }, { do: 'rotate', only, prunes }];
  return [...backup, ...steps, ...(only !== undefined && random.chance(prunes ? 0.5 : 0.1) ? again : [])];
}

function isJoinOnly({ only = TARGETS }: Request): boolean {
  return only.every((target) => JOIN_TARGETS.some((each) => each === target));
}

function clusterOf(random: Random, plot: readonly Event[], isCheap: boolean): ClusterSpec {
  const version = random.pick([
    '1.12.4',
    '1.13.9',
    ...Array<string>(4).fill('1.15.0'),
    ...Array<string>(4).fill('1.14.1'),
  ]);
  const past = random.chance(0.2) ? random.pick(PASTS) : undefined;
  const isLegacy = past === 'aescbc' || past === 'no-identity' || past === 'owners-ca' || random.chance(0.15);
  const shape = isLegacy ? 'legacy' : shapeFor(version);
  const hitsNode = plot.some(({ kind }) => kind.endsWith('-node'));
  const needsWorker = plot.some(({ kind }) => kind === 'power-off');
  const isSingle = plot.some(({ kind }) => kind === 'restore-etcd');
  return {
    controlPlanes: random.chance(hitsNode ? (isCheap ? 0.6 : 0.15) : 0.03) && !isSingle ? 3 : 1,
    workers: needsWorker ? random.pick([1, 1, 1, 2]) : Number(random.chance(hitsNode ? 0.3 : 0.15)),
    version,
    shape,
    // The legacy config format cannot express the aesgcm provider.
    past: past === 'aesgcm' && shape === 'legacy' ? undefined : past,
  };
}

/** Picks a rotation's targets and source bundle. Most have few targets; the fault search covers the combinations. */
function requestOf(random: Random): Request {
  const choices: readonly (readonly Target[])[] = [
    JOIN_TARGETS,
    JOIN_TARGETS,
    [random.pick(JOIN_TARGETS)],
    [random.pick(JOIN_TARGETS)],
    ['talos'],
    ['talos'],
    ['kubernetes'],
    ['etcd-encryption'],
    ['etcd-encryption'],
    [...new Set([random.pick(TARGETS), random.pick(TARGETS)])],
  ];
  return {
    only: random.chance(0.03) ? undefined : random.pick(choices),
    to: random.chance(0.5) ? random.between(1, 2) : undefined,
  };
}

function stopOf(random: Random, { controlPlanes, workers }: ClusterSpec, request: Request): Stop {
  const targets = request.only ?? TARGETS;
  if (targets.some((each) => each === 'talos' || each === 'kubernetes') && random.chance(0.3)) return 'hand-off';
  // Pick the stage to stop in, and convert it to a count of applies. Each stage sends every node one config.
  const stages = isJoinOnly(request) ? 1 : random.pick([1, 2, 2, 3]);
  const nodes = controlPlanes + (targets.some(isCaTarget) || isJoinOnly(request) ? workers : 0);
  return { applies: (stages - 1) * nodes + random.between(1, nodes), laterMs: random.pick([0, 0, 2_000, 10_000]) };
}

function stepOf(random: Random, { kind, isStopped }: Event, cluster: ClusterSpec, request: Request): Step {
  const { controlPlanes, workers } = cluster;
  const stop = isStopped ? stopOf(random, cluster, request) : undefined;
  // Choose cp1 most often, because it is the endpoint that Ichor tries first.
  const plane = `cp${random.chance(0.5) ? 1 : random.between(1, controlPlanes)}`;
  const worker = `w${random.between(1, Math.max(1, workers))}`;
  const rotation = { ...request, stop, excludes: random.chance(0.85), triesFirst: random.chance(0.3) };
  switch (kind) {
    case 'rotate':
      return { do: kind, ...rotation };
    case 'leak':
      return { do: kind, ...rotation, fillsList: random.chance(0.05) };
    case 'repeat':
    case 'abort':
    case 'config-apply':
      return { do: kind, stop };
    case 'copy-store':
      return { do: kind, imports: random.chance(0.5) };
    case 'restore-store':
    case 'revert-tracked':
    case 'write-back':
      return { do: kind, back: random.pick([1, 1, 2, 3]) };
    case 'lose-store':
      return { do: kind, importsExport: random.chance(0.5) };
    case 'power-off':
    case 'cut-off':
      // A worker that only loses its network comes back with a working Talos API. One that reboots may not.
      return { do: random.chance(0.65) ? 'cut-off' : 'power-off', node: random.chance(0.9) ? worker : plane };
    case 'lose-node':
    case 'replace-node':
    case 'revert-node':
    case 'edit-config':
      return { do: kind, node: workers > 0 && random.chance(0.6) ? worker : plane };
    default:
      return { do: kind };
  }
}
