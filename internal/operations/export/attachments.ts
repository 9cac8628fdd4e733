import { z } from 'zod';
import type { BundleDocument } from '../../../pkg/bundle/index.ts';
import { decodeText } from '../../../pkg/yaml/index.ts';
import { BACKUPS_DOCUMENT } from '../../store/backup-catalog.ts';
import { BACKUP_KEYS_DOCUMENT } from '../../store/backup-keys.ts';
import { CONFIRMED_NODES_DOCUMENT } from '../../store/confirmed-nodes.ts';
import { type DocumentStore, ENCRYPTION_PATCH_DOCUMENT, RECORD_DOCUMENTS } from '../../store/documents.ts';
import { LEAKED_SECRETS_DOCUMENT } from '../../store/leaked-secrets.ts';
import { LOST_ROTATION_DOCUMENT } from '../../store/lost-rotation.ts';
import { RETIRED_KEYS_DOCUMENT } from '../../store/retired-keys.ts';
import { OperationError } from '../error.ts';

/**
 * Files with keys that the bundle itself cannot hold, by name. An export carries them in a trailing YAML comment, so it
 * is a single file and still a valid `secrets.yaml` for every other tool.
 */
export type Attachments = ReadonlyMap<string, string>;

const BEGIN = '# -----BEGIN ICHOR PRIVATE KEY ATTACHMENTS-----';
const END = '# -----END ICHOR PRIVATE KEY ATTACHMENTS-----';

const RECORDS = ['rotation.yaml', ...RECORD_DOCUMENTS, LOST_ROTATION_DOCUMENT];
const KEY_DOCUMENTS = [
  RETIRED_KEYS_DOCUMENT,
  BACKUP_KEYS_DOCUMENT,
  ENCRYPTION_PATCH_DOCUMENT,
  BACKUPS_DOCUMENT,
  LEAKED_SECRETS_DOCUMENT,
  LOST_ROTATION_DOCUMENT,
  CONFIRMED_NODES_DOCUMENT,
];

/** Whether a file of this name travels with an export. An import writes no other name. */
export function isAttachmentName(name: string): boolean {
  return [...RECORDS, ...KEY_DOCUMENTS].includes(name) || /^secrets\.previous-[0-9a-f]{12}\.yaml$/.test(name);
}

/** Whether the export was made during a rotation. */
export function hasPendingRotation(attachments: Attachments): boolean {
  return RECORDS.some((name) => attachments.has(name));
}

/** The documents whose keys outlive a rotation. */
export async function readKeyDocuments(store: DocumentStore): Promise<Attachments> {
  const found = new Map<string, string>();
  for (const name of KEY_DOCUMENTS) {
    const text = await store.readDocument(name);
    if (text !== undefined) found.set(name, text);
  }
  return found;
}

/** Adds the encryption patch that an import read from a config. One that is attached already stays. */
export function withEncryptionPatch(attachments: Attachments, patch: string | undefined): Attachments {
  return patch === undefined ? attachments : new Map([[ENCRYPTION_PATCH_DOCUMENT, patch], ...attachments]);
}

/** Appends the attachments to the text of a bundle. */
export function attach(bundle: string, attachments: Attachments): string {
  if (attachments.size === 0) return bundle;
  const lines = Buffer.from(JSON.stringify([...attachments]))
    .toString('base64')
    .replaceAll(/.{1,76}/g, '# $&\n');
  return `${bundle}${bundle.endsWith('\n') ? '' : '\n'}${BEGIN}\n${lines}${END}\n`;
}

/** Separates an export into the plain bundle and its attachments. Errors: `directory` if they are damaged. */
export function splitAttachments(document: Pick<BundleDocument, 'expose' | 'path'>): {
  readonly bundle: Uint8Array;
  readonly attachments: Attachments;
} {
  const bytes = document.expose();
  const [before = '', rest] = decodeText(bytes).split(BEGIN);
  if (rest === undefined) return { bundle: bytes, attachments: new Map() };
  const [block = '', after] = rest.split(END);
  const attachments = decode(block);
  if (after === undefined || attachments === undefined) {
    throw new OperationError(
      'directory',
      `${document.path}: the ICHOR PRIVATE KEY ATTACHMENTS block is damaged`,
      'Use an unmodified copy of the export. Nothing was changed.',
    );
  }
  return { bundle: Buffer.from(before + after.replace(/^\r?\n/, '')), attachments };
}

function decode(block: string): Attachments | undefined {
  try {
    const json = Buffer.from(block.replaceAll(/[#\s]/g, ''), 'base64').toString('utf8');
    return new Map(z.array(z.tuple([z.string().refine(isAttachmentName), z.string()])).parse(JSON.parse(json)));
  } catch {
    // The parser's message would quote keys.
    return undefined;
  }
}
