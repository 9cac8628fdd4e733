import { globSync } from 'node:fs';
import { join, matchesGlob } from 'node:path';
import config from '../../vitest.config.ts';
import { MATRIX_PARTS } from '../e2e/matrix-parts.ts';
import type { Step } from './step.ts';

const ROOT = join(import.meta.dirname, '..', '..');
const LIMIT_MS = 45 * 60_000;
/** An emulated VM may take an hour to start, and its tests almost another. */
const VM_LIMIT_MS = 120 * 60_000;
/** This file has taken 52 minutes, and allows its own set-up 90. */
const TYPICAL_CLUSTER = { name: 'test/e2e/typical-cluster.test.ts', limitMs: 120 * 60_000 };
const TALOS_JOBS = 4;

/** The files of `npm run test:real` that use no program of Kubernetes, so that a newer one would tell nothing new. */
const WITHOUT_KUBERNETES = [
  'test/real/{compatibility,files}/**',
  'test/real/install.test.ts',
  'test/integration/{bundle,pki}/**',
];

export interface SearchOptions {
  readonly seed: string;
  readonly seconds: number;
}

/** The steps of each job, in the order in which they run. Their commands expect the repository as working directory. */
export function jobsWith(search: SearchOptions): Map<string, Step[]> {
  const onKubernetes = filesOf('real').filter(
    ({ name }) => !WITHOUT_KUBERNETES.some((each) => matchesGlob(name, each)),
  );
  const onTalos = filesOf('nightly').map((step) =>
    step.name === TYPICAL_CLUSTER.name ? { ...step, ...TYPICAL_CLUSTER } : step,
  );
  return new Map([
    ['search', [...filesOf('search'), ...searches(search)]],
    ['enumeration', filesOf('enumeration')],
    ['integration', [...filesOf('integration'), ...onKubernetes]],
    ...Array.from({ length: TALOS_JOBS }, (_, job): [string, Step[]] => [
      `talos-${job + 1}`,
      onTalos.filter((_step, index) => index % TALOS_JOBS === job),
    ]),
    ['matrix', filesOf('matrix').flatMap(partsOfMatrix)],
    ['vm', filesOf('vm', VM_LIMIT_MS)],
  ]);
}

function filesOf(project: string, limitMs = LIMIT_MS): Step[] {
  const { include, exclude = [] } = config.test.projects.find(({ test }) => test.name === project).test;
  return globSync(include, { cwd: ROOT, exclude })
    .sort()
    .map((name) => ({ name, command: ['vitest', 'run', '--project', project, join(ROOT, name)], limitMs }));
}

function partsOfMatrix(file: Step): Step[] {
  return MATRIX_PARTS.map(({ name }) => ({
    ...file,
    name: `${file.name}:${name}`,
    command: ['env', `MATRIX_PART=${name}`, ...file.command],
  }));
}

function searches({ seed, seconds }: SearchOptions): Step[] {
  const options = ['--seed', seed, '--seconds', String(seconds), '--stop', '5'];
  return [undefined, 'journeys', 'controller-journeys', 'applications'].map((type) => ({
    name: `search:${type ?? 'faults'}`,
    command: ['npm', 'run', 'search', '--', ...options, ...(type === undefined ? [] : ['--type', type])],
    limitMs: seconds * 1_000 + LIMIT_MS,
  }));
}
