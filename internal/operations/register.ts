import type { TalosCluster } from '../../api/v1alpha1/resources/index.ts';
import type { BundleDocument } from '../../pkg/bundle/index.ts';
import type { KubeClient } from '../../pkg/kube/index.ts';
import type { ClusterStore } from '../store/index.ts';
import { openKubernetesStore, type Registration, registerCluster } from '../store/kubernetes/index.ts';
import { OperationError } from './error.ts';
import { hasPendingRotation, readKeyDocuments, splitAttachments } from './export/attachments.ts';
import { mergeDocuments } from './export/merge-documents.ts';
import { hasUnfinishedRotation } from './operations.ts';

/** A cluster to hand to the controller. */
export interface NewRegistration extends Omit<Registration, 'bundle'> {
  readonly document: BundleDocument;
  /** The store that the cluster moves from. Its retired keys move with it. */
  readonly from?: ClusterStore | undefined;
}

/** Creates the TalosCluster and its bundle Secret. Idempotent. Errors: `refused` for a bundle exported during a rotation. */
export async function registerWithController(
  client: KubeClient,
  { document, from, ...registration }: NewRegistration,
): Promise<TalosCluster> {
  const { bundle, attachments } = splitAttachments(document);
  if (hasPendingRotation(attachments)) throw unfinishedRotation();
  const cluster = await registerCluster(client, { ...registration, bundle });
  const store = openKubernetesStore({ client }, registration);
  await mergeDocuments(store, from === undefined ? attachments : await readKeyDocuments(from));
  return cluster;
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
