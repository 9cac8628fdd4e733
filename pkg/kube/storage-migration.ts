import { hash } from 'node:crypto';
import type { CallOptions, KubeClient } from './client.ts';
import { isKubeError, KubeError } from './errors.ts';
import type { Condition } from './objects.ts';
import type { RewriteOptions } from './rewrite.ts';
import { estimateCount, moveTo, type RewriteProgress, startingPoint, tally } from './rewrite-progress.ts';
import { resolveResources, type StoredResource } from './stored-resources.ts';

/** One slice of a rewrite that the cluster's StorageVersionMigration controller carries out. */
export interface MigrateOptions extends Omit<RewriteOptions, 'concurrency' | 'maxPerSecond'> {
  /** Unique for each rewrite, so that a finished migration of an earlier one is not taken for this one. */
  readonly id: string;
}

interface Migration {
  readonly status?: { readonly conditions?: readonly Condition[] };
}

/** The API built into Kubernetes, then that of kube-storage-version-migrator. */
const API_VERSIONS = [
  'storagemigration.k8s.io/v1',
  'storagemigration.k8s.io/v1beta1',
  'storagemigration.k8s.io/v1alpha1',
  'migration.k8s.io/v1alpha1',
];
const POLL_MS = 1_000;

/** The API version in which the cluster serves StorageVersionMigration, if any. */
export async function storageMigrationApi(client: KubeClient, options: CallOptions = {}): Promise<string | undefined> {
  for (const apiVersion of API_VERSIONS) {
    try {
      await client.request({ ...options, method: 'GET', path: `/apis/${apiVersion}`, doing: `discover ${apiVersion}` });
      return apiVersion;
    } catch (error) {
      if (!isKubeError(error) || error.status !== 404) throw error;
    }
  }
  return undefined;
}

/**
 * Like `rewriteSlice`, with one StorageVersionMigration per resource. A migration reports no counts, so progress moves
 * one resource at a time. Finished migrations are deleted.
 */
export async function migrateSlice(client: KubeClient, options: MigrateOptions): Promise<RewriteProgress> {
  const { clock, signal } = options;
  const apiVersion = await storageMigrationApi(client, { signal });
  if (apiVersion === undefined) {
    const found = 'the cluster does not serve StorageVersionMigration; use the built-in rewriter';
    throw new KubeError({
      kind: 'invalid',
      server: client.server,
      doing: 'start a migration',
      found,
      outcome: 'not-done',
    });
  }
  const resources = await resolveResources(client, options.resources, { signal });
  const progress = await startingPoint(client, resources, options);
  const index = resources.findIndex(({ name }) => name === progress.resource);
  const resource = resources[index];
  if (resource === undefined) return progress;

  const path = await ensureMigration(client, apiVersion, resource, options);
  const endsAt = clock.monotonic() + (options.budgetMs ?? 10_000);
  do {
    const { status } = await client.request<Migration>({ method: 'GET', path, doing: 'read a migration', signal });
    const end = status?.conditions?.find(
      (each) => each.status === 'True' && ['Succeeded', 'Failed'].includes(each.type),
    );
    if (end !== undefined) {
      const failure = { resource: resource.name, message: `the migration failed: ${end.message || end.reason}` };
      const counted =
        end.type === 'Failed'
          ? tally(progress, 0, [failure])
          : tally(progress, await estimateCount(client, resource, signal), []);
      await client.request({ method: 'DELETE', path, doing: 'delete a finished migration', signal });
      return moveTo(counted, resources[index + 1]);
    }
    await clock.sleep(POLL_MS, signal);
  } while (clock.monotonic() < endsAt);
  return progress;
}

/** Creates the migration unless it exists, and returns its path. */
async function ensureMigration(
  client: KubeClient,
  apiVersion: string,
  resource: StoredResource,
  { id, signal }: MigrateOptions,
): Promise<string> {
  const { group, version, plural } = resource;
  const name = `ichor-${plural}-${hash('sha256', `${id}/${resource.name}`).slice(0, 12)}`;
  const path = `/apis/${apiVersion}/storageversionmigrations`;
  await client.request({
    method: 'POST',
    path,
    contentType: 'application/json',
    body: {
      apiVersion,
      kind: 'StorageVersionMigration',
      metadata: { name, labels: { 'app.kubernetes.io/managed-by': 'ichor' } },
      spec: { resource: { group, resource: plural, ...(apiVersion.endsWith('/v1alpha1') && { version }) } },
    },
    alsoAccept: [409],
    doing: `create a migration for ${resource.name}`,
    signal,
  });
  return `${path}/${name}`;
}
