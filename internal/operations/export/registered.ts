import { type BundleDocument, openBundle } from '../../../pkg/bundle/index.ts';
import { isKubeError, type KubeClient } from '../../../pkg/kube/index.ts';
import { decodeText } from '../../../pkg/yaml/index.ts';
import { StoreError } from '../../store/index.ts';
import { type KubernetesStore, objectsOf, SECRET, type SecretObject } from '../../store/kubernetes/index.ts';
import { attach, hasPendingRotation, isAttachmentName, readKeyDocuments, splitAttachments } from './attachments.ts';
import { type ExportedBundle, type ExportOptions, exportDocument } from './export-bundle.ts';

/** An export of a TalosCluster. */
export interface RegisteredBackup extends ExportedBundle {
  /** Call this once the export is safely stored. Clears `BundleBackupStale` and returns notes for the user. */
  recordSaved(): Promise<string[]>;
}

/** Exports the bundle of a TalosCluster, with the keys of a rotation in progress. */
export async function backUpRegistered(
  { client, store }: { readonly client: KubeClient; readonly store: KubernetesStore },
  options: ExportOptions,
): Promise<RegisteredBackup> {
  const document = await bundleWithAttachments(client, store);
  const notes = hasPendingRotation(splitAttachments(document).attachments)
    ? ['the export includes the new keys of the rotation in progress. Export again after it completes']
    : [];
  return {
    ...(await exportDocument(document, options)),
    async recordSaved() {
      try {
        await store.markExported(document.bundle);
        return notes;
      } catch (error) {
        if (!isKubeError(error, 'forbidden')) throw error;
        return [...notes, `cannot clear BundleBackupStale: ${error.message}`];
      }
    },
  };
}

/**
 * The bundle of a TalosCluster with everything attached that a cluster directory needs to take over from the controller.
 * The bundle and the records come from one version of the Secret, so they match even while a rotation runs.
 */
async function bundleWithAttachments(client: KubeClient, store: KubernetesStore): Promise<BundleDocument> {
  const { name } = (await store.readCluster()).spec.bundleSecretRef;
  const path = `Secret ${store.namespace}/${name}`;
  const secret = await objectsOf<SecretObject>(client, SECRET, store.namespace).get(name);
  const files = new Map(
    Object.entries(secret?.data ?? {}).map(([key, value]) => [key, decodeText(Buffer.from(value, 'base64'))]),
  );
  const bundle = files.get('secrets.yaml');
  if (bundle === undefined) throw new StoreError('missing', path, 'not found, or it has no key secrets.yaml');
  const attachments = new Map([...files, ...(await readKeyDocuments(store))].filter(([key]) => isAttachmentName(key)));
  return openBundle(Buffer.from(attach(bundle, attachments)), { path });
}
