import { CLUSTER_LABEL, type TalosCluster } from '../../api/v1alpha1/resources/index.ts';
import { type BundleDocument, type SecretsBundle, secretFingerprints } from '../../pkg/bundle/index.ts';
import type { KubeClient } from '../../pkg/kube/index.ts';
import type { Attachments } from '../store/attachments.ts';
import { BACKUPS_DOCUMENT } from '../store/backup-catalog.ts';
import { type ClusterHistory, readHistory, updateHistory } from '../store/cluster-history.ts';
import { type ClusterStore, ENCRYPTION_PATCH_DOCUMENT, StoreError } from '../store/index.ts';
import { BUNDLE_FILE, isKeyDocument, isRecordFile } from '../store/key-files.ts';
import {
  bundleDigest,
  bundleIn,
  ensureBundleSecret,
  hasStoredKeys,
  type KubernetesStore,
  keysIn,
  openKubernetesStore,
  type Registration,
  readInitialBundle,
  registerCluster,
  type SecretData,
  type StoredKeys,
} from '../store/kubernetes/index.ts';
import { openPlainBundle } from '../store/kubernetes/plain-bundle.ts';
import { recoverySecret } from '../store/kubernetes/recovery-secret.ts';
import { EXPORTED_DOCUMENTS, mergeDocuments, readExportedDocuments } from '../store/merge-documents.ts';
import { historyForExport } from '../store/outdated-bundle.ts';
import { isConnected, recordOwner } from '../store/owner.ts';
import { isUnfinished, readExport, withEncryptionPatch } from '../store/read-export.ts';
import { OperationError } from './error.ts';
import { hasUnfinishedRotation } from './operations.ts';

/** A cluster to hand to the controller. */
export interface NewRegistration extends Omit<Registration, 'bundle' | 'prepare'> {
  readonly document: BundleDocument;
  /** The encryption patch to store, unless `document` already has one attached. */
  readonly encryptionPatch?: string | undefined;
  /** The store that the cluster moves from. Its retired keys move with it. */
  readonly from?: ClusterStore | undefined;
}

/**
 * Creates the TalosCluster and its bundle Secret. Idempotent. Errors: `refused` for a bundle exported during a rotation;
 * `exists` if the name still has the Secrets of another cluster.
 */
export async function registerWithController(
  client: KubeClient,
  { document, encryptionPatch, from, ...registration }: NewRegistration,
): Promise<TalosCluster> {
  const content = await readExport(document);
  if (from === undefined && isUnfinished(content)) throw unfinishedRotation();
  const documents = from ? await readExportedDocuments(from, await historyForExport(from)) : content.documents;
  const store = openKubernetesStore({ client }, registration);
  if (!(await mayBelongTo(client, store, document, documents))) throw nameInUse(store);
  const prepare = (): Promise<boolean> =>
    addDocuments(store, withEncryptionPatch(documents, encryptionPatch), document.bundle);
  return registerCluster(client, { ...registration, bundle: content.plain, prepare });
}

/** Creates the bundle Secret from `spec.initialBundleSecretRef`, if that is set and the cluster has no keys yet. */
export async function takeInitialBundle(client: KubeClient, cluster: TalosCluster): Promise<void> {
  const { metadata, spec } = cluster;
  if (spec.initialBundleSecretRef === undefined || (await hasStoredKeys(client, cluster))) return;
  const document = await readInitialBundle(client, cluster);
  if (document === undefined) return;
  const content = await readExport(document);
  if (isUnfinished(content))
    throw new StoreError('malformed', document.path, `cannot be the initial bundle: ${unfinishedRotation().message}`);
  const store = openKubernetesStore({ client }, metadata);
  if (!(await mayBelongTo(client, store, document, content.documents))) throw nameInUse(store);
  // Write the bundle last, so that after an earlier crash the next attempt repeats every step.
  await addDocuments(store, content.documents, document.bundle);
  await ensureBundleSecret(client, { ...metadata, bundle: content.plain }, spec.bundleSecretRef.name);
}

/**
 * If the bundle Secret or `initial` holds an export of the bundle in use, stores its attached files separately, so that
 * they survive the Secret's next update.
 * Returns whether a file with keys changed. Errors: `exists` if a new TalosCluster reuses the name of another
 * cluster whose files remain.
 */
export async function takeBundleSecret(
  store: KubernetesStore,
  { metadata }: TalosCluster,
  { copies, files }: StoredKeys,
  { owner, changes }: ClusterHistory,
  initial?: BundleDocument,
): Promise<boolean> {
  if (Object.keys(files).some(isRecordFile)) return false;
  const path = `Secret ${store.namespace}/${copies.name}`;
  const open = (data: SecretData): Promise<BundleDocument> =>
    openPlainBundle(Buffer.from(data[BUNDLE_FILE] ?? '', 'base64'), { path });
  const document = await open(files);
  if (owner === undefined && (changes.length > 0 || Object.keys(files).some(isKeyDocument)))
    await recordOwner(store, (await bundleIn(keysIn(copies.recovery))) ?? document.bundle, metadata.uid);
  if (
    owner !== undefined &&
    !(await isConnected(owner.secrets, changes, document.bundle, (await readExport(document)).documents))
  ) {
    // Do not refuse an unrelated bundle if the TalosCluster is the same object: all of its secrets may have been
    // rotated elsewhere. The comparison with the nodes will show whether the bundle is right.
    if (owner.cluster === metadata.uid) return false;
    throw nameInUse(store);
  }
  if (owner !== undefined && owner.cluster !== metadata.uid)
    await updateHistory(store, () => ({ owner: { ...owner, cluster: metadata.uid } }));

  const isShadowed = copies.standing === 'current' && keysIn(copies.secret)[BUNDLE_FILE] !== files[BUNDLE_FILE];
  const sources = [isShadowed ? await open(keysIn(copies.secret)) : document];
  const isSame = initial !== undefined && bundleDigest(initial.bundle) === bundleDigest(document.bundle);
  if (isSame && !isUnfinished(await readExport(initial))) sources.push(initial);
  // Of an export that a GitOps tool syncs, skip the list of backups and the encryption patch. They would undo Ichor's
  // later changes.
  const skipped = [BACKUPS_DOCUMENT, ...(ENCRYPTION_PATCH_DOCUMENT in files ? [ENCRYPTION_PATCH_DOCUMENT] : [])];
  const changed: boolean[] = [];
  for (const given of sources) {
    const documents = [...(await readExport(given)).documents].filter(
      ([name]) => given === document || !skipped.includes(name),
    );
    changed.push(await addDocuments(store, new Map(documents), document.bundle));
  }
  return changed.includes(true);
}

/**
 * Whether the data under a TalosCluster's name, such as retired keys, may be that of this bundle. It outlives its
 * TalosCluster, and a different cluster must not inherit it.
 */
export async function mayBelongTo(
  client: KubeClient,
  store: KubernetesStore,
  document: BundleDocument,
  given: Attachments,
): Promise<boolean> {
  const { owner, changes } = await readHistory(store);
  const last = await bundleIn(keysIn(await recoverySecret(client, store).read()));
  const owners = [owner?.secrets, last && secretFingerprints(last)].filter((each) => each !== undefined);
  const found = await Promise.all(owners.map((each) => isConnected(each, changes, document.bundle, given)));
  return found.length === 0 || found.includes(true);
}

function nameInUse({ namespace, name }: KubernetesStore): StoreError {
  return new StoreError(
    'exists',
    `TalosCluster ${namespace}/${name}`,
    `the Secrets with the label ${CLUSTER_LABEL}=${name} belong to a cluster with other keys, and may be their only copy. Use another name, or back those Secrets up and delete them. If it is the same cluster, use an export of it as the bundle`,
  );
}

/**
 * Merges the files attached to an export into the store, and returns whether one that holds keys changed. A file that
 * is stored unchanged counts as exported, because the user already has it.
 */
async function addDocuments(store: KubernetesStore, documents: Attachments, bundle: SecretsBundle): Promise<boolean> {
  if (documents.size === 0) return false;
  const { stored } = store;
  const names = EXPORTED_DOCUMENTS.filter(isKeyDocument);
  const read = (): Promise<(string | undefined)[]> => Promise.all(names.map((name) => stored.readDocument(name)));
  const before = await read();
  await mergeDocuments(stored, documents, bundle);
  if ((await readHistory(stored)).owner === undefined) await recordOwner(stored, bundle);
  const after = await read();
  const changed = names.filter((_, index) => after[index] !== before[index]);
  const isAsGiven = (name: string): boolean => after[names.indexOf(name)] === documents.get(name);
  if (changed.length > 0) await store.releaseDocuments(changed.filter(isAsGiven));
  return changed.length > 0;
}

/** Throws `refused` during a rotation, when the bundle alone does not hold every key that the nodes use. */
export async function checkIdle(store: ClusterStore): Promise<void> {
  if (await hasUnfinishedRotation(store)) throw unfinishedRotation();
}

function unfinishedRotation(): OperationError {
  return new OperationError(
    'refused',
    'this cluster has an unfinished rotation',
    'Finish it from a cluster directory, then register that directory. Nothing was changed.',
  );
}
