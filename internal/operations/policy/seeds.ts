import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { type ObjectName, retryOnConflict } from '../../store/kubernetes/index.ts';
import { OperationError } from '../error.ts';
import { getPolicy } from './approve.ts';
import {
  createSeedBundle,
  parsePairObjects,
  readPairObjects,
  reportConfigMap,
  seedConfigMap,
  writeReport,
} from './pair-objects.ts';

const SeedList = z.object({
  items: z.array(z.object({ metadata: z.object({ name: z.string() }), data: z.record(z.string(), z.string()) })),
});

/** What an import added or updated. */
export interface ImportedSeeds {
  readonly revisions: readonly number[];
  readonly reports: readonly string[];
}

/** A policy's seed bundles and its own clusters' reports, as a Kubernetes List. It holds no key. */
export async function exportSeeds(client: KubeClient, at: ObjectName): Promise<object> {
  const policy = await getPolicy(client, at);
  const { seeds, reports } = await readPairObjects(client, at);
  const own = reports.filter(({ member }) =>
    policy.spec.clusters.names?.includes(member.slice(0, member.lastIndexOf('-'))),
  );
  const items = [
    ...seeds.map((seed) => seedConfigMap(at.name, seed)),
    ...own.map((report) => reportConfigMap(at.name, report)),
  ];
  return { apiVersion: 'v1', kind: 'List', items };
}

/**
 * Adds the other side's export to a policy. It never replaces a seed bundle or goes back to an older report, so an
 * import can be repeated. Errors: `usage`, `refused`; in both cases nothing was written.
 */
export async function importSeeds(client: KubeClient, at: ObjectName, exported: unknown): Promise<ImportedSeeds> {
  const list = SeedList.safeParse(exported);
  if (!list.success)
    throw new OperationError('usage', 'the input is not a list of ConfigMaps from "ichor seed export"');
  const given = parsePairObjects(list.data.items);
  if ((await getPolicy(client, at)).spec.etcdEncryption?.deterministic === undefined) {
    throw new OperationError('refused', `policy ${at.name} does not use deterministic keys`);
  }
  const present = new Map((await readPairObjects(client, at)).seeds.map((seed) => [seed.revision, seed]));
  const different = given.seeds.find(
    (seed) => present.has(seed.revision) && !isDeepStrictEqual(present.get(seed.revision), seed),
  );
  if (different !== undefined) {
    throw new OperationError(
      'refused',
      `a different seed bundle for revision ${different.revision} already exists`,
      'Check that the file is from this pair and that only one side is Active. If both sides issued this revision, keep the seed bundle of the key that the Active writes with, and delete the other: a key is named after the start of its check value. Nothing was changed.',
    );
  }
  // Import the status reports first, so that two Active clusters are detected before a seed bundle starts a rotation.
  const reports: string[] = [];
  for (const report of given.reports) {
    if (await retryOnConflict(() => writeReport(client, at, report))) reports.push(report.member);
  }
  const added = given.seeds.filter(({ revision }) => !present.has(revision));
  for (const seed of added) await createSeedBundle(client, at, seed);
  return { revisions: added.map(({ revision }) => revision), reports };
}
