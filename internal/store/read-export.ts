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
}

const known = new WeakMap<BundleDocument, Promise<ExportContent>>();

/** Reads a bundle with everything that is attached to it. Errors: `malformed`. */
export function readExport(document: BundleDocument): Promise<ExportContent> {
  const content = known.get(document) ?? contentOf(document);
  known.set(document, content);
  return content;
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
  const pending = blocks.findLast((block) => [...block].some((file) => isPending(file, document.bundle)));
  const latest = pending ?? blocks.findLast((block) => !block.has(HISTORY_DOCUMENT)) ?? [];
  const rotation = new Map([...latest].filter(([name]) => isRotationFile(name)));
  return { plain, documents, rotation, hasNewSecrets: pending !== undefined };
}

function isPending([name, text]: readonly [string, string], bundle: SecretsBundle): boolean {
  const standings: Readonly<Record<string, () => object>> = {
    'rotation.yaml': () => recordStanding(parseRotationRecord(text, name, bundle), bundle),
    [KEY_RECORD_DOCUMENT]: () => keyRecordStanding(parseKeyRotationRecord(text, name, bundle), bundle),
    [JOIN_RECORD_DOCUMENT]: () => joinRecordStanding(parseJoinRotationRecord(text, name, bundle), bundle),
  };
  try {
    return Object.values(standings[name]?.() ?? {}).includes('pending');
  } catch (error) {
    // Ignore a rotation record that no longer matches the bundle, which has been rotated since the export.
    if (error instanceof BundleError) return false;
    throw error;
  }
}
