import { type BundleDocument, openBundle } from '../../../pkg/bundle/index.ts';
import { isKubeError } from '../../../pkg/kube/index.ts';
import { decodeText } from '../../../pkg/yaml/index.ts';
import { BUNDLE_FILE, isBundleFile, isKeyDocument } from '../../store/key-files.ts';
import type { KubernetesStore, SecretData, StoredKeys } from '../../store/kubernetes/index.ts';
import { attach, hasPendingRotation, isAttachmentName, readKeyDocuments, splitAttachments } from './attachments.ts';
import { type ExportedBundle, type ExportOptions, exportDocument } from './export-bundle.ts';

/** An export of a TalosCluster. */
export interface RegisteredBackup extends ExportedBundle {
  /** Call this once the export is safely stored. Clears `BundleBackupStale` and returns notes for the user. */
  recordSaved(): Promise<string[]>;
}

/** Exports the bundle of a TalosCluster, with the keys of a rotation in progress. `keys` defaults to the current ones. */
export async function backUpRegistered(
  { store }: { readonly store: KubernetesStore },
  options: ExportOptions,
  keys?: StoredKeys,
): Promise<RegisteredBackup> {
  // Reports a missing or invalid bundle by the name of its Secret.
  await store.readBundle();
  const { copies, files } = keys ?? (await store.readKeys());
  const carried = Object.fromEntries(
    Object.entries(files).filter(([name]) => name === BUNDLE_FILE || isAttachmentName(name)),
  );
  const document = await bundleWithAttachments(store, carried, `Secret ${store.namespace}/${copies.name}`);
  const notes = [
    hasPendingRotation(splitAttachments(document).attachments) &&
      'the export includes the new keys of the rotation in progress. Export again after it completes',
    isOnRecoveryCopy(copies) &&
      `the Secret ${copies.name} was reverted or deleted, so these keys come from the Secret ${store.name}.recovery`,
  ].filter((note) => note !== false);
  return {
    ...(await exportDocument(document, options)),
    async recordSaved() {
      try {
        await store.markExported(carried);
        return [...notes, ...(await releaseNotes(store))];
      } catch (error) {
        if (!isKubeError(error, 'forbidden')) throw error;
        return [...notes, `cannot clear BundleBackupStale: ${error.message}`];
      }
    },
  };
}

/** The export has the keys of an unfinished rotation, so the controller's finalizers no longer protect anything. */
async function releaseNotes(store: KubernetesStore): Promise<string[]> {
  return (await store.releaseTerminating()).map(({ object, finalizer, isReleased }) =>
    isReleased
      ? `the namespace is being deleted, so the finalizer ${finalizer} was removed from ${object}`
      : `if the namespace is being deleted, an administrator must remove the finalizer ${finalizer} from ${object}`,
  );
}

/** Whether the keys come from the recovery Secret alone. */
export function isOnRecoveryCopy({ standing }: StoredKeys['copies']): boolean {
  return standing === 'reverted' || standing === 'unusable';
}

/** The bundle with everything attached that a cluster directory needs to take over from the controller. */
async function bundleWithAttachments(store: KubernetesStore, files: SecretData, path: string): Promise<BundleDocument> {
  const { [BUNDLE_FILE]: stored = '', ...others } = files;
  // An earlier export that was put back into the Secret still has its own attachments.
  const { bundle } = splitAttachments({ path, expose: () => Buffer.from(stored, 'base64') });
  const attachments = new Map([
    ...[...(await readKeyDocuments(store))].filter(([name]) => !isKeyDocument(name) && !isBundleFile(name)),
    ...Object.entries(others).map(([name, value]) => [name, decodeText(Buffer.from(value, 'base64'))] as const),
  ]);
  return openBundle(Buffer.from(attach(decodeText(bundle), attachments)), { path });
}
