import { basename, dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type BundleDocument, BundleError, encryptionOf } from '../../../pkg/bundle/index.ts';
import { parseDocuments, plainValue } from '../../../pkg/yaml/index.ts';
import { lossWithout } from '../dispensable-documents.ts';
import {
  checkCondition,
  checkDocumentName,
  type DocumentStore,
  ENCRYPTION_PATCH_DOCUMENT,
  HISTORY_DOCUMENT,
  isDocumentName,
  RECORD_DOCUMENTS,
} from '../documents.ts';
import { StoreError } from '../error.ts';
import { isKeyDocument } from '../key-files.ts';
import { EXPORTED_DOCUMENTS } from '../merge-documents.ts';
import { REPAIR_DOCUMENT } from '../repair-record.ts';
import { ensureDirectory, removeFile, replaceFile } from './atomic-file.ts';
import { type BundleFiles, isSealedAlike, openBeside, readBundleFile } from './bundle-files.ts';
import { isOwnDocument } from './layout.ts';
import { copyPaths } from './unexported-files.ts';

/**
 * The store's files that are never encrypted. They hold no secret, and an abort must be able to write them for a user
 * who cannot encrypt for every recipient.
 */
const UNSEALED: readonly string[] = [REPAIR_DOCUMENT, HISTORY_DOCUMENT];

/** The path of a stored YAML file: a rotation record is beside the bundle, and the others are in `documents/`. */
export function documentPath(directory: string, name: string): string {
  checkDocumentName(name, directory);
  return RECORD_DOCUMENTS.includes(name) ? join(directory, name) : join(directory, 'documents', name);
}

/**
 * Reads and writes the YAML files of a cluster directory, encrypted like its bundle. Writers must hold the write lock.
 */
export function createDocumentFiles(at: BundleFiles): DocumentStore {
  // Cache decrypted files: a passphrase takes a second per file, and every reconcile reads the rotation record.
  const unsealed = new Map<string, { readonly bytes: Uint8Array; readonly text: string }>();

  async function readDocument(name: string): Promise<string | undefined> {
    const path = documentPath(at.directory, name);
    const bytes = await at.files.read(path);
    if (bytes === undefined) return undefined;
    const known = unsealed.get(name);
    if (known !== undefined && Buffer.compare(known.bytes, bytes) === 0) return known.text;
    const text = await openBeside(at, bytes, path);
    unsealed.set(name, { bytes, text });
    return text;
  }

  return {
    readDocument,
    async writeDocument(name, text, options) {
      const path = documentPath(at.directory, name);
      if (options !== undefined) checkCondition(path, await readDocument(name), text, options);
      const bundle = await readBundleFile(at);
      await ensureDirectory(at.files, dirname(path));
      await replaceFile(at, path, await sealDocument(bundle, path, text));
      const stored = await readDocument(name);
      const isReformatted =
        name === ENCRYPTION_PATCH_DOCUMENT && isDeepStrictEqual(valuesOf(stored ?? ''), valuesOf(text));
      if (stored !== text && !isReformatted) {
        throw new StoreError('io', path, 'reads back differently from what was written', { outcome: 'unknown' });
      }
    },
    async removeDocument(name) {
      const path = documentPath(at.directory, name);
      unsealed.delete(name);
      if ((await at.files.facts(dirname(path))) !== undefined) await removeFile(at.files, path);
    },
    async listDocuments() {
      const beside = (await at.files.list(at.directory)).filter((name) => RECORD_DOCUMENTS.includes(name));
      return [...beside, ...(await at.files.list(join(at.directory, 'documents'))).filter(isDocumentName)].sort();
    },
  };
}

/** The content of a file beside the bundle, encrypted like it. */
export async function sealDocument(
  bundle: Pick<BundleDocument, 'seal'>,
  path: string,
  text: string,
): Promise<Uint8Array> {
  const [name, plain] = [basename(path), Buffer.from(text)];
  // Encrypt the encryption patch as YAML, not as opaque bytes, because users pass it to their own tools.
  return UNSEALED.includes(name)
    ? plain
    : bundle.seal(plain, path, name === ENCRYPTION_PATCH_DOCUMENT ? 'yaml' : 'bytes');
}

/**
 * Lists the stored files whose encryption differs from the bundle's, as after the user encrypts the bundle or changes
 * its recipients.
 */
export async function sealedOtherwise(at: BundleFiles): Promise<string[]> {
  const names = (await createDocumentFiles(at).listDocuments()).filter(
    (name) => isOwnDocument(name) || RECORD_DOCUMENTS.includes(name),
  );
  const found: string[] = [];
  for (const name of names.filter((each) => !UNSEALED.includes(each)))
    if (!(await isSealedAlike(at, documentPath(at.directory, name)))) found.push(name);
  return found;
}

/**
 * Lists the stored files that are encrypted for other keys than the bundle, none of which this user has, and on which no
 * node depends.
 */
export async function lockedDocuments(at: BundleFiles): Promise<string[]> {
  const isWrongKey = (error: unknown): boolean => error instanceof BundleError && error.kind === 'wrong-key';
  const documents = createDocumentFiles(at);
  const found: string[] = [];
  for (const name of (await documents.listDocuments()).filter(lossWithout)) {
    // A damaged file is reported when it is read.
    if (await isSealedAlike(at, documentPath(at.directory, name)).catch(() => true)) continue;
    if (await documents.readDocument(name).then(() => false, isWrongKey)) found.push(name);
  }
  return found;
}

/** The paths of the store's files that hold keys and are not encrypted. */
export async function plainKeyDocuments(files: BundleFiles['files'], directory: string): Promise<string[]> {
  const found: string[] = [];
  const documents = EXPORTED_DOCUMENTS.filter(isKeyDocument).map((name) => documentPath(directory, name));
  for (const path of [...documents, ...(await copyPaths({ files, directory }))]) {
    const bytes = await files.read(path);
    if (bytes !== undefined && !isEncrypted(bytes, path)) found.push(path);
  }
  return found;
}

/** Whether a file is encrypted. A damaged age file counts as encrypted, and is reported when it is read. */
export function isEncrypted(bytes: Uint8Array, path: string): boolean {
  try {
    return encryptionOf(bytes, path) !== undefined;
  } catch {
    return true;
  }
}

function valuesOf(text: string): unknown[] {
  return parseDocuments(text, 'failsafe').map((document) => plainValue(document));
}
