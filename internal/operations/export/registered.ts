import { isKubeError } from '../../../pkg/kube/index.ts';
import { decodeText } from '../../../pkg/yaml/index.ts';
import { BUNDLE_FILE, isRecordFile, isRotationFile } from '../../store/key-files.ts';
import { type KubernetesStore, type StoredKeys, secretReceipts } from '../../store/kubernetes/index.ts';
import { openPlainBundle } from '../../store/kubernetes/plain-bundle.ts';
import { whyOutdated } from '../../store/outdated-bundle.ts';
import type { ExportOptions } from './export-bundle.ts';
import { exportStore, type StoreExport } from './write-export.ts';

/** Exports the bundle of a TalosCluster, with the keys of a rotation in progress. `keys` defaults to the current ones. */
export async function backUpRegistered(
  { store }: { readonly store: KubernetesStore },
  options: ExportOptions,
  keys?: StoredKeys,
): Promise<StoreExport> {
  // Read the bundle only to validate it: if it is missing or invalid, this error names its Secret.
  await store.readBundle();
  const { copies, files } = keys ?? (await store.readKeys());
  const path = `Secret ${store.namespace}/${copies.name}`;
  const document = await openPlainBundle(Buffer.from(files[BUNDLE_FILE] ?? '', 'base64'), { path });
  // A replaced bundle without a record is only waiting for its archive, and would make the export look unfinished.
  const isRotating = Object.keys(files).some(isRecordFile);
  const rotation = Object.entries(files)
    .filter(([name]) => isRotating && isRotationFile(name))
    .map(([name, value]) => [name, decodeText(Buffer.from(value, 'base64'))] as const);
  const notes = [
    isRotating && 'the export includes the new keys of the rotation in progress. Export again after it completes',
    isOnRecoveryCopy(copies) &&
      `the Secret ${copies.name} was reverted or deleted, so these keys come from the Secret ${store.name}.recovery`,
  ].filter((note) => note !== false);
  const exported = await exportStore(store, document, options, new Map(rotation));
  return {
    ...exported,
    async recordSaved(lasting = []) {
      try {
        await store.markExported(files, [...lasting, ...secretReceipts(exported.inventory)]);
        return [...notes, ...(await releaseNotes(store))];
      } catch (error) {
        if (!isKubeError(error, 'forbidden')) throw error;
        return [...notes, `cannot clear BundleBackupStale: ${error.message}`];
      }
    },
  };
}

/**
 * Removes the controller's finalizers if the namespace is being deleted, and returns notes for the user. They protect
 * nothing once an export has the keys of the unfinished rotation.
 */
async function releaseNotes(store: KubernetesStore): Promise<string[]> {
  return (await store.releaseTerminating()).map(({ object, finalizer, isReleased }) =>
    isReleased
      ? `the namespace is being deleted, so the finalizer ${finalizer} was removed from ${object}`
      : `if the namespace is being deleted, an administrator must remove the finalizer ${finalizer} from ${object}`,
  );
}

/** Why a TalosCluster's bundle is outdated, from {@link whyOutdated} or else from the findings in its status. */
export async function whyRegisteredOutdated(store: KubernetesStore): Promise<string | undefined> {
  const findings = (await store.readCluster().catch(() => undefined))?.status?.findings;
  return (await whyOutdated(store)) ?? findings?.find(({ kind }) => kind === 'StoreOutdated')?.message;
}

/** Whether Ichor is using its recovery copy of the keys, because the bundle Secret was reverted or is unusable. */
export function isOnRecoveryCopy({ standing }: StoredKeys['copies']): boolean {
  return standing === 'reverted' || standing === 'unusable';
}
