import { join } from 'node:path';
import type { BundleDocument } from '../../../pkg/bundle/index.ts';
import { findBundle } from '../../store/index.ts';
import { OperationError } from '../error.ts';
import { type ExportedBundle, exportDocument, writeExport } from '../export/export-bundle.ts';
import { readPrivateFile, writeKeyFile } from '../handoff/private-file.ts';
import { type Origin, writeOrigin } from './origin.ts';
import { restoreAttachments } from './restore-attachments.ts';

/** The content of a new cluster directory. */
export interface NewDirectory {
  readonly document: BundleDocument;
  /** Stored unless the document has one attached. */
  readonly encryptionPatch?: string | undefined;
  /** A talosconfig with only this cluster's context. */
  readonly talosconfig: string;
  /** The file that the context was read from. */
  readonly talosconfigPath: string;
  readonly origin: Origin | undefined;
  /** Encrypts the bundle for these age recipients. */
  readonly recipients?: readonly string[] | undefined;
}

/** Errors: `refused` if the directory already has a bundle. */
export function checkNoBundle(directory: string): void {
  const found = findBundle(directory);
  if (found !== undefined) throw alreadyExists(found);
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
  const exported = await exportDocument(document, { path, recipients });
  const bytes = (await restoreAttachments(directory, content)) ?? exported.bytes;
  if (present === undefined) await writeKeyFile(talosconfigPath, talosconfig);
  if (origin !== undefined) await writeOrigin(directory, origin);
  await writeExport(path, { ...exported, bytes });
  return exported;
}

function alreadyExists(path: string): OperationError {
  return new OperationError('refused', `${path} already exists`, 'Choose another --dir. Nothing was changed.');
}
