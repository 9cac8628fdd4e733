import { isDeepStrictEqual } from 'node:util';
import {
  type BundleDocument,
  BundleError,
  bundleFromParts,
  openBundle,
  type SecretsBundle,
} from '../../../pkg/bundle/index.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import { decodeText } from '../../../pkg/yaml/index.ts';
import { lossOf } from '../../rotation/history/custody.ts';
import { type Attachments, attach, splitAttachments } from '../../store/attachments.ts';
import { retireBackupKey } from '../../store/backup-keys.ts';
import { documentsIn, HISTORY_DOCUMENT } from '../../store/documents.ts';
import type { ClusterStore } from '../../store/index.ts';
import { isKeyDocument } from '../../store/key-files.ts';
import { LEAKED_SECRETS_DOCUMENT } from '../../store/leaked-secrets.ts';
import { mergeDocuments, readExportedDocuments } from '../../store/merge-documents.ts';
import { historyForExport } from '../../store/outdated-bundle.ts';
import { readExport } from '../../store/read-export.ts';
import { addRetiredKeys, bundleEncryptionKeys, DISPLACED } from '../../store/retired-keys.ts';
import { type ExportedBundle, type ExportOptions, exportDocument } from './export-bundle.ts';
import { inventoryOf, inventoryOfExport } from './inventory.ts';

/** An export in the default format. */
export interface StoreExport extends ExportedBundle {
  /** Replaces the warning about an outdated bundle, if the export holds something else. */
  readonly warning?: string;
  /**
   * Call this once the export is safely stored. Clears `BundleBackupStale` and returns notes for the user. `lasting` are
   * the fingerprints of the keys that will stay in that file, which the store may then prune.
   */
  recordSaved(lasting?: readonly string[]): Promise<string[]>;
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
  const own = await readExportedDocuments(store, await historyForExport(store));
  const merged = options.earlier && (await withKeysOf(options.earlier, own, document.bundle).catch(() => undefined));
  const attachments = new Map([...(merged ?? own), ...records]);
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
    const bytes = await sealLikeBundle(document, exported.bytes, path);
    return { ...exported, bytes, encrypted: document.encrypted };
  } catch (error) {
    // If the user cannot encrypt for every recipient, export the stored file as it is, provided that it has every key.
    if (hasKeys || !(error instanceof BundleError)) throw error;
    return exportDocument(document, options);
  }
}

/** Other tools need SOPS to encrypt an export as YAML. If that dropped a comment, it encrypts the file as one value. */
async function sealLikeBundle(document: BundleDocument, plain: Uint8Array, path: string): Promise<Uint8Array> {
  const sealed = await document.seal(plain, path, 'yaml');
  if (document.encryption !== 'sops') return sealed;
  const blocksIn = (bytes: Uint8Array): unknown => splitAttachments({ path, expose: () => bytes }).blocks;
  return isDeepStrictEqual(blocksIn(await document.unseal(sealed, path)), blocksIn(plain))
    ? sealed
    : document.seal(plain, path);
}

/** Adds the leaks of an earlier export to a store's documents, and its keys and history if they lack one of its keys. */
async function withKeysOf(earlier: BundleDocument, own: Attachments, bundle: SecretsBundle): Promise<Attachments> {
  const held = { ...(await inventoryOfExport(earlier)), pending: [] };
  const lost = lossOf(held, [await inventoryOf(bundle, documentsIn(new Map(own)))]).keys;
  const { documents } = await readExport(earlier);
  if (lost.length === 0) {
    const texts = new Map(own);
    await mergeDocuments(documentsIn(texts), documents, bundle, [LEAKED_SECRETS_DOCUMENT]);
    return texts;
  }
  const lasts = (name: string): boolean =>
    isKeyDocument(name) || [LEAKED_SECRETS_DOCUMENT, HISTORY_DOCUMENT].includes(name);
  const texts = new Map([...documents].filter(([name]) => lasts(name)));
  const merged = documentsIn(texts);
  if (!earlier.bundle.clusterSecret.equals(bundle.clusterSecret)) await retireBackupKey(merged, earlier.bundle);
  await mergeDocuments(merged, own, bundle);
  const keys = bundleEncryptionKeys(earlier.bundle).filter((key) => lost.includes(cipherFingerprint(key)));
  await addRetiredKeys(
    merged,
    keys.map((key) => ({ ...key, ...DISPLACED })),
  );
  return texts;
}
