import { hash } from 'node:crypto';
import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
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
import { KEY_RECORD_DOCUMENT } from '../../store/documents.ts';
import type { ExportRevision } from '../../store/kubernetes/export-revisions.ts';
import {
  EXPORT_KEY,
  exportRevisions,
  exportSecretName,
  fingerprintOfKeys,
  type KubernetesStore,
  labelsFor,
  objectsOf,
  openKubernetesStore,
  receiptsOf,
  SECRET,
  type SecretObject,
  type StoredKeys,
  sealedIn,
} from '../../store/kubernetes/index.ts';
import { selectsCluster } from '../../store/kubernetes/policies.ts';
import { historyForExport } from '../../store/outdated-bundle.ts';
import type { PolicyContext } from './context.ts';
import { isOwnCluster } from './own-cluster.ts';

/** A digest of the exported files and the recipients. */
const CONTENT_ANNOTATION = 'ichor.maesh.dev/export-of';

/**
 * Keeps the export in the Secret `CLUSTER-export` current while no operation runs, whoever rotated the cluster. The
 * cluster's other Secrets keep their finalizers, because deleting the namespace would delete this export too. In
 * the controller's own cluster, it also keeps the export where snapshots show it, even during a key rotation.
 */
export async function exportIfStale(
  context: PolicyContext,
  policy: RotationPolicy,
  { name, operations }: ObservedCluster,
): Promise<void> {
  const { client } = context;
  const { namespace } = policy.metadata;
  const recipients = policy.spec.export?.recipients;
  const cluster = context.clusters.get({ namespace, name });
  if (recipients === undefined || cluster === undefined) return;
  const isOwn = await isOwnCluster(context, cluster);
  const store = openKubernetesStore(context.management, cluster.metadata);
  const running = operations.filter(({ status }) => status.phase !== 'Completed');
  const checked = [
    policy.metadata.name,
    ...recipients,
    ...operations.map(({ metadata }) => metadata.uid).sort(),
  ].join();
  if (running.length === 0 && context.exported.get(cluster) === checked) return;

  const secrets = objectsOf<SecretObject>(client, SECRET, namespace);
  const path = exportSecretName(name);
  const present = await secrets.get(path);
  const maker = present?.metadata.labels?.[POLICY_LABEL];
  // Before there is a Secret, a revision from a running rotation shows who exports the cluster.
  const [newest] = isOwn ? await exportRevisions(client, store).list() : [];
  checkExporter(context, policy, cluster, present, newest);
  if (isOwn && running.some(hasNewKeys)) return exportUnfinished(context, policy, store, recipients);
  if (running.length > 0) return;
  const keys = await store.readKeys();
  const fingerprint = fingerprintOfKeys((await store.readBundle()).bundle, keys.files);
  const annotations = annotationsOf(keys, recipients);
  if (
    present?.metadata.annotations?.[CONTENT_ANNOTATION] !== annotations[CONTENT_ANNOTATION] ||
    maker !== policy.metadata.name
  ) {
    const { bytes, inventory } = await backUpRegistered({ store }, { path, recipients }, keys);
    // A job copies this Secret over the last good export. Unless the new one is known to succeed that, wait until the
    // nodes have been compared with these keys.
    const isSuccessor = await losesNothing(store, sealedIn(present), inventory);
    if (!isSuccessor && cluster.status?.bundleFingerprint !== fingerprint) return;
    await checkCurrent(store, path, isSuccessor);
    if (!isSuccessor) await keepBeside(context, policy, store, present);
    const labels = { ...labelsFor(name, 'export'), [POLICY_LABEL]: policy.metadata.name };
    const fields = {
      metadata: { labels, annotations },
      data: { [EXPORT_KEY]: Buffer.from(bytes).toString('base64') },
    };
    await (present === undefined ? secrets.create(path, fields) : secrets.patch(present, fields));
    context.events.record(policy, { type: 'Normal', reason: 'BundleExported', note: `updated Secret ${path}` });
  }
  if (isOwn) await exportForSnapshots(context, policy, store, keys, recipients);
  if (cluster.metadata.annotations?.[BUNDLE_EXPORTED_ANNOTATION] !== fingerprint) {
    await objectsOf(client, TALOS_CLUSTER, namespace).patch(name, {
      metadata: { annotations: { [BUNDLE_EXPORTED_ANNOTATION]: fingerprint } },
    });
  }
  context.exported.set(cluster, checked);
}

/** Only an operation that has left Pending has compared the bundle with the nodes. */
function hasNewKeys({ status }: TalosOperation): boolean {
  return status.stage !== 'Pending' && status.keyRotation !== undefined;
}

async function exportUnfinished(
  context: PolicyContext,
  policy: RotationPolicy,
  store: KubernetesStore,
  recipients: readonly string[],
): Promise<void> {
  const keys = await store.readKeys();
  if (KEY_RECORD_DOCUMENT in keys.files) await exportForSnapshots(context, policy, store, keys, recipients);
}

function annotationsOf({ files }: StoredKeys, recipients: readonly string[]): Record<string, string> {
  const receipts = receiptsOf(files).sort().join();
  return {
    [CONTENT_ANNOTATION]: hash('sha256', [receipts, ...recipients].join()),
    [EXPORT_RECEIPTS_ANNOTATION]: receipts,
  };
}

/** Adds a revision with these keys, unless the newest has them. Deletes each older one that holds nothing else. */
async function exportForSnapshots(
  { client }: PolicyContext,
  policy: RotationPolicy,
  store: KubernetesStore,
  keys: StoredKeys,
  recipients: readonly string[],
): Promise<void> {
  const revisions = exportRevisions(client, store);
  const annotations = annotationsOf(keys, recipients);
  let listed = await revisions.list();
  if (listed[0]?.metadata.annotations?.[CONTENT_ANNOTATION] !== annotations[CONTENT_ANNOTATION]) {
    const { bytes } = await backUpRegistered({ store }, { path: exportSecretName(store.name), recipients }, keys);
    await revisions.add(listed, bytes, { annotations, labels: { [POLICY_LABEL]: policy.metadata.name } });
    listed = await revisions.list();
  }
  const [newest, ...older] = listed;
  const inventory = newest && labelledInventory(newest.sealed);
  for (const each of older)
    if (inventory && (await losesNothing(store, each.sealed, inventory))) await revisions.remove(each);
}

/** Another policy exports the cluster. That export is not affected. */
export class SecondExportError extends Error {}

/**
 * Throws unless the policy may export the cluster. The export belongs to the maker of the Secret, or else of the newest
 * revision, for as long as that policy asks for one. So another policy can take over after a rename.
 */
function checkExporter(
  { policies }: PolicyContext,
  policy: RotationPolicy,
  cluster: TalosCluster,
  secret: SecretObject | undefined,
  revision: ExportRevision | undefined,
): void {
  const { namespace, name } = cluster.metadata;
  const path = exportSecretName(name);
  const makers = [secret, revision].map((each) => each?.metadata.labels?.[POLICY_LABEL]);
  if (secret !== undefined && makers[0] === undefined)
    throw new Error(`Secret ${path} was not created by a policy, so the export does not replace it`);
  const exporter = makers.find((maker) => {
    const made = maker === undefined ? undefined : policies.get({ namespace, name: maker });
    return made?.spec.export !== undefined && selectsCluster(made, cluster);
  });
  if (exporter !== undefined && exporter !== policy.metadata.name)
    throw new SecondExportError(
      `Secret ${path} is the export of the policy ${exporter}. Set spec.export in only one policy`,
    );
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
async function losesNothing(store: KubernetesStore, sealed: Uint8Array, inventory: Inventory): Promise<boolean> {
  const held = labelledInventory(sealed);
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
