import { join } from 'node:path';
import { type BundleDocument, createEnvelope, encryptionOf } from '../../../pkg/bundle/index.ts';
import { documentPath } from '../../store/directory/document-files.ts';
import { ENCRYPTION_PATCH_DOCUMENT, isDocumentName } from '../../store/documents.ts';
import { OperationError } from '../error.ts';
import { splitAttachments, withEncryptionPatch } from '../export/attachments.ts';
import { recordImported } from '../export/directory.ts';
import { isPlainFileThere, writeKeyFile } from '../handoff/private-file.ts';

interface Imported {
  readonly document: BundleDocument;
  readonly recipients?: readonly string[] | undefined;
  readonly encryptionPatch?: string | undefined;
}

/**
 * Writes the attachments of an export and the encryption patch into a new cluster directory, encrypted as its bundle will
 * be. Never replaces a file. Returns the bundle file without its attachments, or nothing if it has none.
 */
export async function restoreAttachments(
  directory: string,
  { document, recipients, encryptionPatch }: Imported,
): Promise<Uint8Array | undefined> {
  const { bundle, attachments } = splitAttachments(document);
  if (attachments.size > 0 && encryptionOf(await document.write(), document.path) === 'sops') {
    const advice = 'Pipe the output of sops --decrypt to --secrets -. Add --recipient to keep the directory encrypted.';
    throw new OperationError(
      'usage',
      `${document.path} has attached keys, which cannot be imported from SOPS directly`,
      advice,
    );
  }
  const files = [...withEncryptionPatch(attachments, encryptionPatch)].map(([name, text]) => ({
    path: isDocumentName(name) ? documentPath(directory, name) : join(directory, name),
    text,
    // Users give the patch to their own tools.
    form: name === ENCRYPTION_PATCH_DOCUMENT ? ('yaml' as const) : ('bytes' as const),
  }));
  for (const { path } of files) {
    if (await isPlainFileThere(path))
      throw new OperationError('refused', `${path} already exists`, 'Import into an empty directory.');
  }
  if (files.length === 0) return undefined;
  const envelope: Pick<BundleDocument, 'seal'> =
    recipients === undefined ? document : createEnvelope({ recipients }, { armored: true });
  for (const { path, text, form } of files)
    await writeKeyFile(path, await envelope.seal(Buffer.from(text), path, form));
  if (attachments.size === 0) return undefined;
  await recordImported(directory, attachments);
  return envelope.seal(bundle, join(directory, 'secrets.yaml'));
}
