import { hash } from 'node:crypto';
import {
  BUNDLE_EXPORTED_ANNOTATION,
  EXPORT_RECEIPTS_ANNOTATION,
  POLICY_LABEL,
  type RotationPolicy,
  TALOS_CLUSTER,
} from '../../../api/v1alpha1/resources/index.ts';
import type { KubeObject } from '../../../pkg/kube/index.ts';
import { backUpRegistered, whyRegisteredOutdated } from '../../operations/export/registered.ts';
import type { ObservedCluster } from '../../policy/index.ts';
import {
  fingerprintOfKeys,
  labelsFor,
  objectsOf,
  openKubernetesStore,
  receiptsOf,
  SECRET,
} from '../../store/kubernetes/index.ts';
import type { PolicyContext } from './context.ts';

const EXPORT_KEY = 'secrets.yaml.age';
/** A digest of the exported files and the recipients. */
const CONTENT_ANNOTATION = 'ichor.maesh.dev/export-of';

/**
 * Keeps the export in the Secret `CLUSTER-export` current while no operation runs, whoever rotated the cluster. The
 * cluster's other Secrets keep their finalizers, because deleting the namespace would delete this export too.
 */
export async function exportIfStale(
  context: PolicyContext,
  policy: RotationPolicy,
  { name, operations, rival }: ObservedCluster,
): Promise<void> {
  const { client } = context;
  const { namespace } = policy.metadata;
  const recipients = policy.spec.export?.recipients;
  const cluster = context.clusters.get({ namespace, name });
  if (recipients === undefined || cluster === undefined || rival !== undefined) return;
  if (operations.some(({ status }) => status.phase !== 'Completed')) return;
  const checked = [
    policy.metadata.name,
    ...recipients,
    ...operations.map(({ metadata }) => metadata.uid).sort(),
  ].join();
  if (context.exported.get(cluster) === checked) return;

  const store = openKubernetesStore(context.management, cluster.metadata);
  const secrets = objectsOf<KubeObject>(client, SECRET, namespace);
  const path = `${name}-export`;
  const present = await secrets.get(path);
  if (present !== undefined && present.metadata.labels?.[POLICY_LABEL] !== policy.metadata.name) {
    throw new Error(`Secret ${path} was not created by this policy, so the export does not replace it`);
  }
  const keys = await store.readKeys();
  const fingerprint = fingerprintOfKeys((await store.readBundle()).bundle, keys.files);
  const receipts = receiptsOf(keys.files).sort().join();
  const content = hash('sha256', [receipts, ...recipients].join());
  if (present?.metadata.annotations?.[CONTENT_ANNOTATION] !== content) {
    const outdated = present && (await whyRegisteredOutdated(store));
    if (outdated) throw new Error(`an outdated bundle does not replace Secret ${path}: ${outdated}`);
    const { bytes } = await backUpRegistered({ store }, { path, recipients }, keys);
    const labels = { ...labelsFor(name, 'export'), [POLICY_LABEL]: policy.metadata.name };
    const fields = {
      metadata: { labels, annotations: { [CONTENT_ANNOTATION]: content, [EXPORT_RECEIPTS_ANNOTATION]: receipts } },
      data: { [EXPORT_KEY]: Buffer.from(bytes).toString('base64') },
    };
    await (present === undefined ? secrets.create(path, fields) : secrets.patch(present, fields));
    context.events.record(policy, { type: 'Normal', reason: 'BundleExported', note: `updated Secret ${path}` });
  }
  if (cluster.metadata.annotations?.[BUNDLE_EXPORTED_ANNOTATION] !== fingerprint) {
    await objectsOf(client, TALOS_CLUSTER, namespace).patch(name, {
      metadata: { annotations: { [BUNDLE_EXPORTED_ANNOTATION]: fingerprint } },
    });
  }
  context.exported.set(cluster, checked);
}
