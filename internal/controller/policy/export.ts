import { hash } from 'node:crypto';
import {
  BUNDLE_EXPORTED_ANNOTATION,
  EXPORT_RECEIPTS_ANNOTATION,
  POLICY_LABEL,
  type RotationPolicy,
  TALOS_CLUSTER,
  type TalosCluster,
} from '../../../api/v1alpha1/resources/index.ts';
import { labelledInventory } from '../../operations/export/inventory.ts';
import { keptSuffix } from '../../operations/export/overwrite.ts';
import { backUpRegistered, whyRegisteredOutdated } from '../../operations/export/registered.ts';
import type { ObservedCluster } from '../../policy/index.ts';
import { type Inventory, lossOf } from '../../rotation/history/custody.ts';
import {
  fingerprintOfKeys,
  type KubernetesStore,
  labelsFor,
  objectsOf,
  openKubernetesStore,
  receiptsOf,
  SECRET,
  type SecretObject,
} from '../../store/kubernetes/index.ts';
import { selectsCluster } from '../../store/kubernetes/policies.ts';
import { historyForExport } from '../../store/outdated-bundle.ts';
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
  const secrets = objectsOf<SecretObject>(client, SECRET, namespace);
  const path = `${name}-export`;
  const present = await secrets.get(path);
  const maker = present?.metadata.labels?.[POLICY_LABEL];
  if (present !== undefined && maker !== policy.metadata.name) checkAbandoned(context, cluster, path, maker);
  const keys = await store.readKeys();
  const fingerprint = fingerprintOfKeys((await store.readBundle()).bundle, keys.files);
  const receipts = receiptsOf(keys.files).sort().join();
  const content = hash('sha256', [receipts, ...recipients].join());
  if (present?.metadata.annotations?.[CONTENT_ANNOTATION] !== content || maker !== policy.metadata.name) {
    const { bytes, inventory } = await backUpRegistered({ store }, { path, recipients }, keys);
    // A job copies this Secret over the last good export. Unless the new one is known to succeed that, wait until the
    // nodes have been compared with these keys.
    const isSuccessor = await losesNothing(store, present, inventory);
    if (!isSuccessor && cluster.status?.bundleFingerprint !== fingerprint) return;
    await checkCurrent(store, path, isSuccessor);
    if (!isSuccessor) await keepBeside(context, policy, store, present);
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

/** Throws unless the Secret was made by a policy that no longer exports this cluster, as after a rename. */
function checkAbandoned(
  { policies }: PolicyContext,
  cluster: TalosCluster,
  path: string,
  maker: string | undefined,
): void {
  if (maker === undefined)
    throw new Error(`Secret ${path} was not created by a policy, so the export does not replace it`);
  const other = policies.get({ namespace: cluster.metadata.namespace, name: maker });
  if (other?.spec.export !== undefined && selectsCluster(other, cluster))
    throw new Error(`Secret ${path} is the export of the policy ${maker}. Set spec.export in only one policy`);
}

async function checkCurrent(store: KubernetesStore, path: string, isSuccessor: boolean): Promise<void> {
  const isConfirmed =
    isSuccessor ||
    (await store.listMachines()).some(
      ({ status }) =>
        status?.role === 'controlplane' && status.conditions.every(({ reason }) => reason !== 'Unreachable'),
    );
  const doubt = (await whyRegisteredOutdated(store)) ?? (!isConfirmed && 'no control plane could be read');
  if (doubt) throw new Error(`Secret ${path} is not written, because the bundle may be outdated: ${doubt}`);
}

/** Whether there is an export, and all its keys are known to survive the one with this inventory. */
async function losesNothing(
  store: KubernetesStore,
  present: SecretObject | undefined,
  inventory: Inventory,
): Promise<boolean> {
  const held = labelledInventory(Buffer.from(present?.data?.[EXPORT_KEY] ?? '', 'base64'));
  if (held === undefined) return false;
  const { live, keys } = lossOf(held, [inventory, { keys: await store.exportedKeys() }], await historyForExport(store));
  return live.length + keys.length === 0;
}

/** Copies the present export to another Secret. The controller cannot open it, so it cannot merge it. */
async function keepBeside(
  { client, events }: PolicyContext,
  policy: RotationPolicy,
  store: KubernetesStore,
  present: SecretObject | undefined,
): Promise<void> {
  const sealed = present?.data?.[EXPORT_KEY];
  if (present === undefined || !sealed) return;
  const bytes = Buffer.from(sealed, 'base64');
  const secrets = objectsOf<SecretObject>(client, SECRET, store.namespace);
  const copy = `${present.metadata.name}.${keptSuffix(bytes, labelledInventory(bytes))}`;
  if ((await secrets.get(copy)) !== undefined) return;
  await secrets.create(copy, { metadata: { labels: labelsFor(store.name, 'export') }, data: { [EXPORT_KEY]: sealed } });
  const note = `the earlier export may have keys that the new one lacks, and is now the Secret ${copy}`;
  events.record(policy, { type: 'Warning', reason: 'ExportKept', note });
}
