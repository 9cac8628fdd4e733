import { z } from 'zod';
import { UPGRADE_ADVICE } from '../../api/v1alpha1/index.ts';
import type { BundleDocument } from '../../pkg/bundle/index.ts';
import { decodeText } from '../../pkg/yaml/index.ts';
import { HISTORY_DOCUMENT } from './documents.ts';
import { StoreError } from './error.ts';
import { isRotationFile } from './key-files.ts';
import { EXPORTED_DOCUMENTS } from './merge-documents.ts';

/**
 * Files that the bundle itself cannot hold, by name. An export carries them in trailing YAML comments, so it is a single
 * file and still a valid `secrets.yaml` for every other tool.
 */
export type Attachments = ReadonlyMap<string, string>;

const KEYS = 'PRIVATE KEY ATTACHMENTS';
/**
 * The label of the comment block that holds the cluster's history in an export. The block is separate, because earlier
 * releases reject an unknown file name in the block of keys, but ignore a block with another label.
 */
const HISTORY = 'HISTORY';

const BLOCK = new RegExp(
  `^[ \\t]*# ?-----BEGIN ICHOR (${KEYS}|${HISTORY})-----([^-]*)-----END ICHOR \\1-----\\r?\\n?`,
  'gm',
);
const MARKER = new RegExp(`-----(?:BEGIN|END) ICHOR (${KEYS}|${HISTORY})`);

/** The file names that an attachment may have, so that an import cannot write any other file. */
const Name = z.string().refine((name) => isRotationFile(name) || EXPORTED_DOCUMENTS.includes(name));

/** Appends the attachments to the text of a bundle. */
export function attach(bundle: string, attachments: Attachments): string {
  const byLabel = Map.groupBy(attachments, ([name]) => (name === HISTORY_DOCUMENT ? HISTORY : KEYS));
  const blocks = [...byLabel].map(([label, files]) => {
    const encoded = Buffer.from(JSON.stringify(files)).toString('base64');
    return `# -----BEGIN ICHOR ${label}-----\n${encoded.replaceAll(/.{1,76}/g, '# $&\n')}# -----END ICHOR ${label}-----\n`;
  });
  return [bundle, blocks.length === 0 || bundle.endsWith('\n') ? '' : '\n', ...blocks].join('');
}

/**
 * Separates an export into the plain bundle and its blocks of attachments, oldest first. Earlier releases added a block
 * each time that an export was used as the bundle and exported again. Errors: `malformed` if a block is damaged.
 */
export function splitAttachments(document: Pick<BundleDocument, 'expose' | 'path'>): {
  readonly bundle: Uint8Array;
  readonly blocks: readonly Attachments[];
} {
  const bytes = document.expose();
  const blocks: Attachments[] = [];
  const rest = decodeText(bytes).replaceAll(BLOCK, (text, _label, body: string) => {
    const block = decode(body);
    if (block !== undefined) blocks.push(block);
    return block === undefined ? text : '';
  });
  const damaged = MARKER.exec(rest)?.[1];
  if (damaged === undefined) return { bundle: blocks.length === 0 ? bytes : Buffer.from(rest), blocks };
  const problem = `the ICHOR ${damaged} block is damaged. Use an unmodified copy of the export. ${UPGRADE_ADVICE}`;
  throw new StoreError('malformed', document.path, problem);
}

function decode(block: string): Attachments | undefined {
  try {
    const json = Buffer.from(block.replaceAll(/[#\s]/g, ''), 'base64').toString('utf8');
    return new Map(z.array(z.tuple([Name, z.string()])).parse(JSON.parse(json)));
  } catch {
    // Drop the parser's error, because its message could quote secret keys.
    return undefined;
  }
}
