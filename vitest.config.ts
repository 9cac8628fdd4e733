import { availableParallelism } from 'node:os';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { FileOrder } from './test/support/file-order.ts';

/** Unit tests that go through thousands of cases, or take long over real sockets. */
const THOROUGH = [
  'internal/cli/commands/lab/lab.test.ts',
  'internal/cli/rotate/rotate-ca.test.ts',
  'internal/cli/operation/operation.test.ts',
  'internal/lab/*.test.ts',
  'internal/lab/talos/reboot.test.ts',
  'internal/operations/admission/admit.test.ts',
  'internal/rotation/ca/properties.test.ts',
  'internal/store/directory/{crash,directory-store}.test.ts',
  'pkg/bundle/envelope.test.ts',
  'pkg/kube/transport/{client,kubeconfig}.test.ts',
  'pkg/machineconfig/{bulk-input,laws}.test.ts',
  'pkg/pki/{bulk-input,in-use,service-account-key,rsa-second-reader}.test.ts',
  'pkg/talos/{client,limits,trust,resources}.test.ts',
  'test/architecture/generated.test.ts',
  'test/support/artefact.test.ts',
];

/** What `npm test` runs besides the unit tests: one rotation by the built CLI, and a few seeds of the search. */
const SMOKE = ['test/lab/whole-rotation.test.ts', 'test/simulation/sample/seeds.test.ts'];

/** The simulations that run on every change. The other simulation files run nightly. */
const SEARCH_SAMPLE = ['test/simulation/sample/**/*.test.ts', 'test/simulation/{found-seeds,recordings,world}.test.ts'];

/** Runs beside the other nightly projects at the lowest priority, and is awaited last. */
const ENUMERATION = 'test/simulation/complete-enumeration.test.ts';

/** The one Talos cluster of `npm run test:real`. It gets both processors to itself. */
const SHARED_CLUSTER = 'test/real/talos.test.ts';

/** Each has its own nightly job: the matrix takes hours, and the VM needs a Debian host. */
const MATRIX = 'test/e2e/rotate-matrix.test.ts';
const VM = ['test/e2e/vm*.test.ts', 'test/talos/cgroup-v2/*.test.ts'];

const REAL = ['test/real/**/*.test.ts', 'test/integration/{bundle,kube,pki}/**/*.test.ts'];

const ON_REAL_COMPONENTS = {
  globalSetup: ['./test/support/leftover-clusters.ts'],
  hookTimeout: 1_500_000,
};

const ONE_AT_A_TIME = { ...ON_REAL_COMPONENTS, maxWorkers: 1, maxConcurrency: 3 };

/** Loading and compiling the modules again for each file takes longer than its tests. So these must not use `vi.mock`. */
const SHARED_MODULES = { isolate: false };

/** The rotation mostly waits, so it gets one more worker, beside the unit tests. */
const QUICK = { maxWorkers: availableParallelism() + 1, sequence: { groupOrder: 0 }, ...SHARED_MODULES };

/** A lab runs in real time and mostly waits, so the simulations share its turn, with more workers than processors. */
const BESIDE_LABS = { maxWorkers: 4, sequence: { groupOrder: 3 } };

/** Projects run in this order. docs/development/testing.md describes the tiers. */
const PROJECTS: NonNullable<TestProjectInlineConfiguration['test']>[] = [
  // npm test
  {
    name: 'unit',
    include: [
      '{api,pkg,internal,cmd,ui}/**/*.test.ts',
      'test/{architecture,support,bench,manual,nightly}/**/*.test.ts',
    ],
    exclude: THOROUGH,
    ...QUICK,
  },
  { name: 'smoke', include: SMOKE, ...QUICK },

  // npm run test:full
  { name: 'thorough', include: THOROUGH, ...SHARED_MODULES },
  { name: 'lab', include: ['test/lab/**/*.test.ts'], exclude: SMOKE, ...BESIDE_LABS },
  { name: 'simulation', include: SEARCH_SAMPLE, exclude: SMOKE, ...BESIDE_LABS, ...SHARED_MODULES },

  // npm run test:real
  // A rotating lab takes half a processor. More of them at once only poll for longer, until one times out.
  { name: 'real', include: REAL, exclude: [SHARED_CLUSTER], ...ON_REAL_COMPONENTS, maxWorkers: 3, maxConcurrency: 3 },
  { name: 'talos', include: [SHARED_CLUSTER], ...ON_REAL_COMPONENTS },

  // npm run test:nightly, or one job of it with .ci/nightly
  {
    name: 'search',
    include: ['test/simulation/**/*.test.ts'],
    exclude: [...SEARCH_SAMPLE, ENUMERATION],
  },
  { name: 'enumeration', include: [ENUMERATION], globalSetup: ['./test/simulation/enumeration-beside.ts'] },
  { name: 'integration', include: ['test/{tools,integration}/**/*.test.ts'], exclude: REAL, ...ONE_AT_A_TIME },
  {
    name: 'nightly',
    include: ['test/{conformance,talos,e2e}/**/*.test.ts'],
    exclude: [MATRIX, ...VM],
    ...ONE_AT_A_TIME,
  },
  { name: 'matrix', include: [MATRIX], ...ONE_AT_A_TIME },
  { name: 'vm', include: VM, ...ONE_AT_A_TIME },
];

export default defineConfig({
  test: {
    reporters: ['default', './test/support/totals-reporter.ts'],
    globalSetup: ['./test/support/global-setup.ts'],
    sequence: { sequencer: FileOrder },
    projects: PROJECTS.map((project, groupOrder) => ({
      test: {
        setupFiles: ['./test/support/setup.ts'],
        maxWorkers: '100%',
        // These limits only end a test that hangs, however busy the host is.
        testTimeout: 600_000,
        hookTimeout: 600_000,
        expect: { poll: { timeout: 120_000 } },
        sequence: { groupOrder },
        ...project,
      },
    })),
  },
});
