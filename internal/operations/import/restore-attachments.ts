import { join } from 'node:path';
import { type BundleDocument, createEnvelope, encryptionOf } from '../../../pkg/bundle/index.ts';
import { documentPath } from '../../store/directory/document-files.ts';
import { isDocumentName } from '../../store/documents.ts';
import { OperationError } from '../error.ts';
import { splitAttachments } from '../export/attachments.ts';
import { recordImported } from '../export/directory.ts';
import { isPlainFileThere, writeKeyFile } from '../handoff/private-file.ts';

/**
 * Writes the attachments of an export into a new cluster directory, encrypted as its bundle will be. Never replaces a file.
 * Returns the bundle file without them, or nothing if there are none.
 */
export async function restoreAttachments(
  directory: string,
  document: BundleDocument,
  recipients: readonly string[] | undefined,
): Promise<Uint8Array | undefined> {
  const { bundle, attachments } = splitAttachments(document);
  if (attachments.size === 0) return undefined;
  if (encryptionOf(await document.write(), document.path) === 'sops') {
    const advice = 'Pipe the output of sops --decrypt to --secrets -. Add --recipient to keep the directory encrypted.';
    throw new OperationError(
      'usage',
      `${document.path} has attached keys, which cannot be imported from SOPS directly`,
      advice,
    );
  }
  const files = [...attachments].map(([name, text]) => ({
    path: isDocumentName(name) ? documentPath(directory, name) : join(directory, name),
    text,
  }));
  for (const { path } of files) {
    if (await isPlainFileThere(path))
      throw new OperationError('refused', `${path} already exists`, 'Import into an empty directory.');
  }
  const envelope = recipients === undefined ? document : createEnvelope({ recipients }, { armored: true });
  for (const { path, text } of files) await writeKeyFile(path, await envelope.seal(Buffer.from(text), path));
  await recordImported(directory, attachments);
  return envelope.seal(bundle, join(directory, 'secrets.yaml'));
}
