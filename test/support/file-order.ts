import { BaseSequencer, type TestSpecification } from 'vitest/node';

/**
 * The test files that take minutes, in start order. Two run at a time. Rotating three control planes needs more than
 * one of two processors, and two such clusters would starve each other. So files that mostly wait run beside the
 * longest one.
 */
export const LONG_FILES: readonly string[] = [
  // All suites that share one cluster, in sequence. This takes about as long as all other files together.
  'test/e2e/three-and-one.test.ts',
  // This uses one control plane, and spends time waiting to check that nothing changes.
  'test/conformance/talos/one-control-plane.test.ts',
  // This uses almost no CPU time.
  'test/conformance/talos/lab-three-control-planes.test.ts',
  'test/conformance/talos/lab-one-control-plane.test.ts',
  'test/conformance/talos/legacy-shape.test.ts',
  'test/talos/lifecycle.test.ts',
  'test/integration/talos-client-limits.test.ts',
  // Long files of `npm run test:real` that Vitest would start last, because they are small.
  'test/real/compatibility/compatibility.test.ts',
  'test/real/files/git-sequences/single.test.ts',
  // These wait for minutes while other tests use the processors.
  'test/lab/whole-rotation.test.ts',
  'test/lab/rotate.test.ts',
  // The longest simulation. Vitest would start it last, because the file is small.
  'test/simulation/journeys/journeys.test.ts',
];

/** Returns a file's position in the start order. Unlisted files come after the listed ones. */
export function placeOf(path: string): number {
  const isNamed = (name: string) => path === name || path.endsWith(`/${name}`);
  const index = LONG_FILES.findIndex(isNamed);
  return index < 0 ? LONG_FILES.length : index;
}

/** Starts the files of each project in the order of `LONG_FILES`, and the others in the order that Vitest chooses. */
export class FileOrder extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const groupOf = ({ project }: TestSpecification) => project.config.sequence.groupOrder;
    const chosen = await super.sort(files);
    return chosen.toSorted((a, b) => groupOf(a) - groupOf(b) || placeOf(a.moduleId) - placeOf(b.moduleId));
  }
}
