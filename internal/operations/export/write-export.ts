import { type BundleDocument, BundleError, bundleFromParts, openBundle } from '../../../pkg/bundle/index.ts';
import { decodeText } from '../../../pkg/yaml/index.ts';
import { type Attachments, attach } from '../../store/attachments.ts';
import { HISTORY_DOCUMENT } from '../../store/documents.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readExportedDocuments } from '../../store/merge-documents.ts';
import { readExport } from '../../store/read-export.ts';
import { type ExportedBundle, type ExportOptions, exportDocument } from './export-bundle.ts';
import { historyForExport } from './outdated.ts';

/** An export in the default format. */
export interface StoreExport extends ExportedBundle {
  /** Call this once the export is safely stored. Clears `BundleBackupStale` and returns notes for the user. */
  recordSaved(): Promise<string[]>;
}

/**
 * Builds an export in the default format: the bundle, with stored files such as the retired keys and the records in
 * `rotation` attached. It is encrypted for `recipients`, or else in the same way as the bundle.
 */
export async function exportStore(
  store: ClusterStore,
  document: BundleDocument,
  options: ExportOptions,
  rotation: Attachments = new Map(),
): Promise<ExportedBundle> {
  const { path, recipients } = options;
  const content = await readExport(document);
  const records = rotation.size === 0 && content.hasNewSecrets ? content.rotation : rotation;
  const attachments = new Map([...(await readExportedDocuments(store, await historyForExport(store))), ...records]);
  const hasKeys = [...attachments.keys()].some((name) => name !== HISTORY_DOCUMENT);
  const original = decodeText(content.plain);
  // Files are attached as YAML comments, so a JSON bundle must be converted. Do that for keys, but not for history
  // alone.
  const isJson = original.trimStart().startsWith('{');
  if (attachments.size === 0 || (isJson && !hasKeys)) return exportDocument(document, options);
  const text = isJson ? decodeText(bundleFromParts(document.bundle, options).expose()) : original;
  const exported = await exportDocument(await openBundle(Buffer.from(attach(text, attachments)), { path }), options);
  if (recipients !== undefined) return exported;
  try {
    const bytes = await document.seal(exported.bytes, path, hasKeys ? 'bytes' : 'yaml');
    return { ...exported, bytes, encrypted: document.encrypted };
  } catch (error) {
    // If the user cannot encrypt for every recipient, export the stored file as it is, provided that it has every key.
    if (hasKeys || !(error instanceof BundleError)) throw error;
    return exportDocument(document, options);
  }
}
