import { join } from 'node:path';
import { type BundleDocument, BundleError, createEnvelope } from '../../../pkg/bundle/index.ts';
import { shellQuote } from '../../../pkg/files/index.ts';
import { letIntoGit, listForOwner, renewGitRules } from '../../store/directory/git-guard.ts';
import { documentsIn, ENCRYPTION_PATCH_DOCUMENT, HISTORY_DOCUMENT, isDocumentName } from '../../store/documents.ts';
import { documentPath, sealDocument } from '../../store/files/document-files.ts';
import { findBundle } from '../../store/index.ts';
import { mergeDocuments } from '../../store/merge-documents.ts';
import { recordOwner } from '../../store/owner.ts';
import { readExport, withEncryptionPatch } from '../../store/read-export.ts';
import { OperationError } from '../error.ts';
import { recordImported } from '../export/directory.ts';
import { type ExportedBundle, exportDocument } from '../export/export-bundle.ts';
import { writeExport } from '../export/export-file.ts';
import { isPlainFileThere, readPrivateFile, writeKeyFile } from '../handoff/private-file.ts';
import { type Origin, writeOrigin } from './origin.ts';

/** The content of a new cluster directory. */
export interface NewDirectory {
  readonly document: BundleDocument;
  /** The encryption patch to store, unless `document` already has one attached. */
  readonly encryptionPatch?: string | undefined;
  /** A talosconfig with only this cluster's context. */
  readonly talosconfig: string;
  /** The file that the context was read from. */
  readonly talosconfigPath: string;
  readonly origin: Origin | undefined;
  /** Encrypts the bundle for these age recipients. */
  readonly recipients?: readonly string[] | undefined;
}

/** Checks that an import would overwrite no bundle. Errors: `refused` if the directory already has one. */
export function checkNoBundle(directory: string): void {
  const found = findBundle(directory);
  if (found === undefined) return;
  const advice = [
    "If it is this cluster's and you can open it, skip the import and keep using this directory, which has the keys of earlier etcd backups.",
    `To check it, run: ichor cluster status --dir ${shellQuote(directory)}`,
    'For another cluster, if its key is lost, or if the status says to import again, choose another --dir. Nothing was changed.',
  ];
  throw new OperationError('refused', `${found} already exists`, advice.join('\n'));
}

/** Creates a cluster directory. Never replaces a file. The bundle is written last, so a failed import can be repeated. */
export async function createClusterDirectory(directory: string, content: NewDirectory): Promise<ExportedBundle> {
  const { document, talosconfig, origin, recipients } = content;
  const path = join(directory, 'secrets.yaml');
  const talosconfigPath = join(directory, 'talosconfig');
  checkNoBundle(directory);
  const present = await readPrivateFile(talosconfigPath);
  if (present !== undefined && present !== talosconfig && talosconfigPath !== content.talosconfigPath) {
    throw alreadyExists(talosconfigPath);
  }
  const exported = await restore(directory, content, await exportDocument(document, { path, recipients }));
  await listForOwner(talosconfigPath);
  if (present === undefined) await writeKeyFile(talosconfigPath, talosconfig);
  if (origin !== undefined) await writeOrigin(directory, origin);
  if (!exported.encrypted) await listForOwner(path);
  await writeExport(path, exported);
  await renewGitRules(directory, { bundleName: 'secrets.yaml', isEncrypted: exported.encrypted });
  return exported;
}

/**
 * Writes the files attached to an export, and the encryption patch, encrypted as the bundle will be. Returns the bundle
 * without those attachments.
 */
async function restore(
  directory: string,
  { document, recipients, encryptionPatch }: NewDirectory,
  whole: ExportedBundle,
): Promise<ExportedBundle> {
  const { plain, documents, rotation } = await readExport(document);
  const files = new Map([...withEncryptionPatch(documents, encryptionPatch), ...rotation]);
  const pathOf = (name: string): string =>
    isDocumentName(name) ? documentPath(directory, name) : join(directory, name);
  const envelope: Pick<BundleDocument, 'seal'> =
    recipients === undefined ? document : createEnvelope({ recipients }, { armored: true });
  let { bytes } = whole;
  try {
    if (documents.size + rotation.size > 0) bytes = await envelope.seal(plain, 'secrets.yaml', 'yaml');
  } catch (error) {
    // An age file does not list its recipients, so its parts cannot be encrypted separately. Keep the export whole: the
    // store reads the attached files from it until the user supplies the recipients.
    if (!(error instanceof BundleError) || error.kind !== 'unsupported' || files.size > documents.size) throw error;
    await recordImported(directory, documents);
    return whole;
  }
  for (const name of [...files.keys()].filter((each) => each !== HISTORY_DOCUMENT))
    if (await isPlainFileThere(pathOf(name))) throw alreadyExists(pathOf(name));
  const history = await readPrivateFile(pathOf(HISTORY_DOCUMENT));
  if (history !== undefined)
    await mergeDocuments(documentsIn(files), new Map([[HISTORY_DOCUMENT, history]]), document.bundle);
  if (files.has(ENCRYPTION_PATCH_DOCUMENT)) await recordOwner(documentsIn(files), document.bundle);
  for (const [name, text] of files) await writeKeyFile(pathOf(name), await sealDocument(envelope, pathOf(name), text));
  if (whole.encrypted && files.has(ENCRYPTION_PATCH_DOCUMENT))
    await letIntoGit(directory, pathOf(ENCRYPTION_PATCH_DOCUMENT));
  await recordImported(directory, documents);
  return { ...whole, bytes };
}

function alreadyExists(path: string): OperationError {
  return new OperationError('refused', `${path} already exists`, 'Choose another --dir. Nothing was changed.');
}
