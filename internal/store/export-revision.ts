/**
 * A policy's encrypted export, as a ControllerRevision in the TalosCluster's namespace. Clusters rarely encrypt that
 * kind, so a snapshot holds it in the clear, and an age identity alone then recovers the keys that open the rest.
 *
 * Its data cannot change, so each export is a new object with a higher `revision`, and the older ones are then deleted.
 * It has the labels of the Secret `CLUSTER-export`.
 */
export const EXPORT_REVISION = {
  apiVersion: 'apps/v1',
  kind: 'ControllerRevision',
  plural: 'controllerrevisions',
} as const;

/** The `data` of such an object. */
export interface ExportRevisionData {
  /** The age file that `bundle-export` would write, in base64. */
  readonly ichorExport: string;
}

export function exportRevisionName(cluster: string, revision: number): string {
  return `${cluster}-export-${revision}`;
}

export function exportRevisionData(sealed: Uint8Array): ExportRevisionData {
  return { ichorExport: Buffer.from(sealed).toString('base64') };
}

/** An export that a snapshot holds in the clear. */
export interface StoredExport {
  /** The namespace and name of its TalosCluster. A controller may manage several. */
  readonly namespace: string;
  readonly cluster: string;
  readonly revision: number;
  readonly sealed: Buffer;
}

const ETCD_KEY = new RegExp(`/${EXPORT_REVISION.plural}/([^/]+)/([^/]+)-export-(\\d+)$`);
/** Kubernetes stores `data` as JSON, also inside an object that it stores as protobuf. */
const DATA = /\{"ichorExport":"([A-Za-z0-9+/=]+)"\}/;

/** The export in an entry of etcd. `undefined` for any other object, and for one that the cluster encrypted. */
export function exportInEntry({
  key,
  value,
}: {
  readonly key: string;
  readonly value: Buffer;
}): StoredExport | undefined {
  const [, namespace, cluster, revision] = ETCD_KEY.exec(key) ?? [];
  if (namespace === undefined || cluster === undefined) return undefined;
  const sealed = DATA.exec(value.toString('latin1'))?.[1];
  if (sealed === undefined) return undefined;
  return { namespace, cluster, revision: Number(revision), sealed: Buffer.from(sealed, 'base64') };
}
