import {
  type BundleDocument,
  BundleError,
  joinRecordStanding,
  keyRecordStanding,
  parseJoinRotationRecord,
  parseKeyRotationRecord,
  parseRotationRecord,
  recordStanding,
  type SecretsBundle,
} from '../../pkg/bundle/index.ts';
import { cipherFingerprint } from '../../pkg/machineconfig/index.ts';
import { joinFingerprints } from '../../pkg/pki/index.ts';
import { type Attachments, splitAttachments } from './attachments.ts';
import {
  documentsIn,
  ENCRYPTION_PATCH_DOCUMENT,
  HISTORY_DOCUMENT,
  JOIN_RECORD_DOCUMENT,
  KEY_RECORD_DOCUMENT,
} from './documents.ts';
import { isRotationFile } from './key-files.ts';
import { LOST_ROTATION_DOCUMENT } from './lost-rotation.ts';
import { mergeDocuments } from './merge-documents.ts';

/** What a bundle file holds. A file that is not an export has no attachments. */
export interface ExportContent {
  /** The decrypted bundle file, without the files that an export embeds in it. */
  readonly plain: Uint8Array;
  readonly documents: Attachments;
  /** The records of a rotation that was in progress, and the bundle that it had replaced. */
  readonly rotation: Attachments;
  /** Whether the export's rotation records hold new secrets that its bundle lacks. */
  readonly hasNewSecrets: boolean;
  /** The fingerprints of the secrets in those records. */
  readonly pending: readonly string[];
}

const known = new WeakMap<BundleDocument, Promise<ExportContent>>();

/** Reads a bundle with everything that is attached to it. Errors: `malformed`. */
export function readExport(document: BundleDocument): Promise<ExportContent> {
  return known.getOrInsertComputed(document, () => contentOf(document));
}

/** Whether the export holds an unfinished rotation, which can be finished only in a cluster directory. */
export function isUnfinished({ documents, rotation }: ExportContent): boolean {
  return rotation.size > 0 || documents.has(LOST_ROTATION_DOCUMENT);
}

/** Adds the encryption patch that an import read from a machine config, unless `documents` already has one. */
export function withEncryptionPatch(documents: Attachments, patch: string | undefined): Attachments {
  return patch === undefined ? documents : new Map([[ENCRYPTION_PATCH_DOCUMENT, patch], ...documents]);
}

async function contentOf(document: BundleDocument): Promise<ExportContent> {
  const { bundle: plain, blocks } = splitAttachments(document);
  const documents = new Map<string, string>();
  for (const block of blocks) await mergeDocuments(documentsIn(documents), block, document.bundle);
  const pendingIn = (block: Attachments): string[] => [...block].flatMap((file) => newSecretsIn(file, document.bundle));
  const latest =
    blocks.findLast((block) => pendingIn(block).length > 0) ?? blocks.findLast((block) => !block.has(HISTORY_DOCUMENT));
  const rotation = new Map([...(latest ?? [])].filter(([name]) => isRotationFile(name)));
  const pending = pendingIn(rotation);
  return { plain, documents, rotation, pending, hasNewSecrets: pending.length > 0 };
}

function newSecretsIn([name, text]: readonly [string, string], bundle: SecretsBundle): string[] {
  try {
    return unsavedSecretsIn(name, text, bundle);
  } catch (error) {
    // Ignore a rotation record that no longer matches the bundle, which has been rotated since the export.
    if (error instanceof BundleError) return [];
    throw error;
  }
}

/** The fingerprints of a record's new secrets, unless the bundle has them all. Errors: {@link BundleError}. */
export function unsavedSecretsIn(name: string, text: string, bundle: SecretsBundle): string[] {
  const ifPending = (standing: object, secrets: readonly (string | undefined)[]): string[] =>
    Object.values(standing).includes('pending') ? secrets.filter((each) => each !== undefined) : [];
  if (name === 'rotation.yaml') {
    const record = parseRotationRecord(text, name, bundle);
    const secrets = Object.values(record.targets).map((ca) => ca.certificate.fingerprint);
    return ifPending(recordStanding(record, bundle), secrets);
  }
  if (name === KEY_RECORD_DOCUMENT) {
    const record = parseKeyRotationRecord(text, name, bundle);
    const { 'etcd-encryption': key, 'service-account': signer } = record.targets;
    return ifPending(keyRecordStanding(record, bundle), [key && cipherFingerprint(key), signer?.fingerprint]);
  }
  if (name !== JOIN_RECORD_DOCUMENT) return [];
  const record = parseJoinRotationRecord(text, name, bundle);
  return ifPending(joinRecordStanding(record, bundle), Object.values(joinFingerprints(record.new)));
}
