import { EXPORT_RECEIPTS_ANNOTATION } from '../../../api/v1alpha1/resources/index.ts';
import { isKubeError, type KubeClient, type KubeObject } from '../../../pkg/kube/index.ts';
import {
  EXPORT_REVISION,
  type ExportRevisionData,
  exportRevisionData,
  exportRevisionName,
} from '../export-revision.ts';
import type { SecretObject } from './file-secrets.ts';
import { labelsFor, type ObjectName, objectsOf, SECRET, selectorOf } from './objects.ts';

/** The entry of the Secret `CLUSTER-export` that holds the export. */
export const EXPORT_KEY = 'secrets.yaml.age';

export function exportSecretName(cluster: string): string {
  return `${cluster}-export`;
}

/** The encrypted export in a policy's Secret. Empty if there is none. */
export function sealedIn(secret: SecretObject | undefined): Buffer {
  return Buffer.from(secret?.data?.[EXPORT_KEY] ?? '', 'base64');
}

/** The receipts of the files in a policy's export, from its Secret or its revision. */
export function receiptsOfExport(object: KubeObject | undefined): string[] {
  return object?.metadata.annotations?.[EXPORT_RECEIPTS_ANNOTATION]?.split(',') ?? [];
}

/** A policy's export as snapshots hold it. See {@link EXPORT_REVISION}. */
export interface ExportRevision extends KubeObject {
  readonly revision: number;
  readonly sealed: Buffer;
}

/** The exports of one cluster that its snapshots hold. */
export interface ExportRevisions {
  /** Newest first. */
  list(): Promise<ExportRevision[]>;
  /** Fails with `already-exists` if another replica has added a revision since `earlier` was listed. */
  add(
    earlier: readonly ExportRevision[],
    sealed: Uint8Array,
    metadata: Pick<KubeObject['metadata'], 'labels' | 'annotations'>,
  ): Promise<void>;
  remove(revision: ExportRevision): Promise<void>;
}

export function exportRevisions(client: KubeClient, { namespace, name }: ObjectName): ExportRevisions {
  type Stored = KubeObject & { readonly revision: number; readonly data?: Partial<ExportRevisionData> };
  const objects = objectsOf<Stored>(client, EXPORT_REVISION, namespace);
  const labels = labelsFor(name, 'export');
  return {
    async list() {
      return (await objects.list(selectorOf(labels)))
        .map(({ metadata, revision, data }) => ({
          metadata,
          revision,
          sealed: Buffer.from(data?.ichorExport ?? '', 'base64'),
        }))
        .sort((a, b) => b.revision - a.revision);
    },
    async add([newest], sealed, metadata) {
      const revision = (newest?.revision ?? 0) + 1;
      const fields = {
        metadata: { ...metadata, labels: { ...metadata.labels, ...labels } },
        revision,
        data: exportRevisionData(sealed),
      };
      await objects.create(exportRevisionName(name, revision), fields);
    },
    remove: ({ metadata }) => objects.delete(metadata.name),
  };
}

/** Like `list`, but empty for a caller who may not list them. */
export function visibleRevisions(client: KubeClient, cluster: ObjectName): Promise<ExportRevision[]> {
  return exportRevisions(client, cluster)
    .list()
    .catch((error: unknown) => (isKubeError(error, 'forbidden') ? [] : Promise.reject(error)));
}

/** Every export that a policy has made of the cluster, newest first. */
export async function readPolicyExports(client: KubeClient, cluster: ObjectName): Promise<Buffer[]> {
  const secret = await objectsOf<SecretObject>(client, SECRET, cluster.namespace).get(exportSecretName(cluster.name));
  const revisions = await visibleRevisions(client, cluster);
  return [...revisions.map(({ sealed }) => sealed), sealedIn(secret)].filter(({ length }) => length > 0);
}
