import type { TalosCluster } from '../../api/v1alpha1/resources/index.ts';
import type { BundleDocument } from '../../pkg/bundle/index.ts';
import type { KubeClient } from '../../pkg/kube/index.ts';
import { type ClusterStore, StoreError } from '../store/index.ts';
import { isKeyDocument } from '../store/key-files.ts';
import {
  ensureBundleSecret,
  hasStoredKeys,
  type KubernetesStore,
  openKubernetesStore,
  type Registration,
  readInitialBundle,
  registerCluster,
} from '../store/kubernetes/index.ts';
import { OperationError } from './error.ts';
import {
  type Attachments,
  hasPendingRotation,
  readKeyDocuments,
  splitAttachments,
  withEncryptionPatch,
} from './export/attachments.ts';
import { mergeDocuments } from './export/merge-documents.ts';
import { hasUnfinishedRotation } from './operations.ts';

/** A cluster to hand to the controller. */
export interface NewRegistration extends Omit<Registration, 'bundle'> {
  readonly document: BundleDocument;
  /** Stored unless the document has one attached. */
  readonly encryptionPatch?: string | undefined;
  /** The store that the cluster moves from. Its retired keys move with it. */
  readonly from?: ClusterStore | undefined;
}

/** Creates the TalosCluster and its bundle Secret. Idempotent. Errors: `refused` for a bundle exported during a rotation. */
export async function registerWithController(
  client: KubeClient,
  { document, encryptionPatch, from, ...registration }: NewRegistration,
): Promise<TalosCluster> {
  const { bundle, attachments } = splitAttachments(document);
  if (hasPendingRotation(attachments)) throw unfinishedRotation();
  const cluster = await registerCluster(client, { ...registration, bundle });
  const store = openKubernetesStore({ client }, registration);
  await addDocuments(
    store,
    withEncryptionPatch(from === undefined ? attachments : await readKeyDocuments(from), encryptionPatch),
  );
  return cluster;
}

/** Creates the bundle Secret from `spec.initialBundleSecretRef`, if that is set and the cluster has no keys yet. */
export async function takeInitialBundle(client: KubeClient, cluster: TalosCluster): Promise<void> {
  const { metadata, spec } = cluster;
  if (spec.initialBundleSecretRef === undefined || (await hasStoredKeys(client, cluster))) return;
  const document = await readInitialBundle(client, cluster);
  if (document === undefined) return;
  const { bundle, attachments } = splitInitial(document);
  // The bundle goes last, so that a crash before it repeats everything.
  await addDocuments(openKubernetesStore({ client }, metadata), attachments);
  await ensureBundleSecret(client, { ...metadata, bundle }, spec.bundleSecretRef.name);
}

function splitInitial(document: BundleDocument): ReturnType<typeof splitAttachments> {
  try {
    const parts = splitAttachments(document);
    if (hasPendingRotation(parts.attachments)) throw unfinishedRotation();
    return parts;
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    throw new StoreError('malformed', document.path, `cannot be the initial bundle: ${error.message}`);
  }
}

/** The user has these documents, so one that is new to the store counts as exported. */
async function addDocuments(store: KubernetesStore, documents: Attachments): Promise<void> {
  const added: string[] = [];
  for (const name of [...documents.keys()].filter(isKeyDocument)) {
    if ((await store.readDocument(name)) === undefined) added.push(name);
  }
  await mergeDocuments(store, documents);
  await store.releaseDocuments(added);
}

/** Errors: `refused` during a rotation, when the bundle alone does not hold every key that the nodes use. */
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
