import { JOIN_TARGETS, TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import { shapeFor } from '../../../internal/simulator/configuration.ts';
import { createRandom, type Random } from '../../../internal/simulator/index.ts';
import { type ClusterSpec, type Journey, PASTS, type Request, type Step, type Stop } from './journey.ts';

type Kind = Step['do'];

/**
 * Steps that bear on each other. A journey draws from one to three groups only: with every kind of step in every
 * journey, the sequences that need three particular ones would be too rare.
 */
const GROUPS: readonly (readonly Kind[])[] = [
  ['leak', 'leak', 'repeat'],
  ['leak', 'abort', 'abort', 'repeat', 'follow'],
  ['lose-store', 'lose-store', 'repeat', 'export'],
  ['restore-store', 'restore-store', 'backup', 'config-apply'],
  ['power-off', 'power-off', 'exclude', 'exclude', 'power-on', 'leak'],
  ['revert-node', 'revert-node', 'edit-config', 'change-token', 'config-apply'],
  ['lose-node', 'replace-node', 'backup'],
];

export function journeyOf(seed: number, store?: Journey['store']): Journey {
  const random = createRandom(seed, 'journey');
  const groups = Array.from({ length: random.pick([1, 2, 2, 3]) }, () => random.pick(GROUPS));
  const kinds: Kind[] = ['rotate', ...groups.flat()];
  const cluster = clusterOf(random, kinds.includes('power-off'));
  const usual = requestOf(random);
  const steps: Step[] = [];
  for (let left = random.between(2, 6); left > 0; left -= 1) {
    const useful = kinds.filter((kind) => isUseful(kind, steps));
    const request = random.chance(0.7) ? usual : requestOf(random);
    if (useful.length > 0) steps.push(stepOf(random, random.pick(useful), cluster, request));
  }
  // A schedule generates secrets, so it does not mix with a bundle of the user's.
  if (random.chance(0.1) && steps.every((step) => !('to' in step && step.to))) steps.unshift({ do: 'schedule' });
  const isFrugal = random.chance(0.5);
  // A command that was stopped says to run it again, and many users do that first.
  if (isUseful('repeat', steps) && random.chance(0.5)) steps.push({ do: 'repeat' });
  // A worker that only loses its network comes back with its Talos API, and one that boots may not.
  const isCut = random.chance(0.5);
  const drawn = steps.map((step): Step => (isCut && step.do === 'power-off' ? { ...step, do: 'cut-off' } : step));
  return { seed, store, cluster, steps: drawn, isFrugal };
}

/** Whether a step is likely to do something after these. The guess only steers the draw: any step is valid at any time. */
function isUseful(kind: Kind, steps: readonly Step[]): boolean {
  const latest = (...kinds: Kind[]): Step | undefined => steps.findLast((step) => kinds.includes(step.do));
  const rotation = latest('rotate', 'leak', 'repeat');
  const isStopped = rotation !== undefined && 'stop' in rotation && rotation.stop !== undefined;
  const isRunning = isStopped && latest('rotate', 'leak', 'repeat', 'abort', 'follow', 'lose-store') === rotation;
  const isOff = latest('power-off', 'power-on')?.do === 'power-off';
  const count = steps.filter((step) => step.do === kind).length;
  if (rotation === undefined) return kind === 'rotate' || kind === 'leak' || (kind === 'power-off' && !isOff);
  if (kind === 'leak' || kind === 'rotate') return count < 2 && (kind === 'leak' || !isRunning);
  if (kind === steps.at(-1)?.do) return false;
  switch (kind) {
    case 'abort':
      return isRunning;
    case 'exclude':
      return isRunning && isOff;
    case 'repeat':
      return isStopped && (!isRunning || steps.at(-1) !== rotation);
    case 'config-apply':
      return !isRunning && steps.at(-1) !== rotation;
    case 'power-on':
    case 'power-off':
      return isOff === (kind === 'power-on');
    default:
      return true;
  }
}

function clusterOf(random: Random, needsWorker: boolean): ClusterSpec {
  const version = random.pick(['1.12.4', '1.13.9', '1.14.1', '1.14.1', '1.14.1', '1.14.1', '1.14.1', '1.15.0']);
  const past = random.chance(0.25) ? random.pick(PASTS) : undefined;
  const isLegacy = past === 'aescbc' || past === 'no-identity' || past === 'owners-ca' || random.chance(0.15);
  const shape = isLegacy ? 'legacy' : shapeFor(version);
  return {
    controlPlanes: random.pick([1, 1, 1, 3]),
    workers: needsWorker ? random.pick([1, 1, 2]) : random.pick([0, 1]),
    version,
    shape,
    // Only a typed document can name this provider.
    past: past === 'aesgcm' && shape === 'legacy' ? undefined : past,
  };
}

function requestOf(random: Random): Request {
  const some = (): Target[] => [...new Set([random.pick(TARGETS), random.pick(TARGETS), random.pick(TARGETS)])];
  const only = oneOf<readonly Target[]>(random, [
    undefined,
    JOIN_TARGETS,
    [random.pick(JOIN_TARGETS)],
    [random.pick(['talos', 'kubernetes'] as const)],
    ['etcd-encryption'],
    some(),
    some(),
  ]);
  return { only, to: random.chance(0.35) ? random.between(1, 2) : undefined };
}

function stepOf(random: Random, kind: Kind, { controlPlanes, workers }: ClusterSpec, request: Request): Step {
  const stop = oneOf<Stop>(random, [
    undefined,
    undefined,
    (request.only ?? TARGETS).some((each) => each === 'talos' || each === 'kubernetes') ? 'hand-off' : undefined,
    ...[1, 1, 2, 3].map((stages) => ({
      applies: random.between(1, stages * (controlPlanes + workers)),
      laterMs: random.pick([0, 2_000, 10_000]),
    })),
  ]);
  const [plane, worker] = [`cp${random.between(1, controlPlanes)}`, `w${random.between(1, Math.max(1, workers))}`];
  const rotation = { ...request, stop, excludes: random.chance(0.7), triesFirst: random.chance(0.3) };
  switch (kind) {
    case 'rotate':
      return { do: kind, ...rotation };
    case 'leak':
      return { do: kind, ...rotation, fillsList: random.chance(0.05) };
    case 'repeat':
    case 'abort':
    case 'config-apply':
      return { do: kind, stop: random.chance(0.3) ? stop : undefined };
    case 'restore-store':
      return { do: kind, back: random.between(1, 3) };
    case 'lose-store':
      return { do: kind, importsExport: random.chance(0.5) };
    case 'power-off':
      return { do: kind, node: random.chance(0.85) ? worker : plane };
    case 'lose-node':
    case 'replace-node':
    case 'revert-node':
    case 'edit-config':
      return { do: kind, node: workers > 0 && random.chance(0.4) ? worker : plane };
    default:
      return { do: kind };
  }
}

/** Like `pick`, for choices that include none. */
function oneOf<T>(random: Random, choices: readonly (T | undefined)[]): T | undefined {
  return choices[random.between(0, choices.length - 1)];
}
