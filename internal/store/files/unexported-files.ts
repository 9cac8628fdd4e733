import { dirname, join } from 'node:path';
import { type BundleDocument, type SecretsBundle, secretsFingerprint } from '../../../pkg/bundle/index.ts';
import { ensureDirectory, replaceFile, type WriteMeans } from './atomic-file.ts';
import { isUnexportedCopy } from './layout.ts';

type Folder = WriteMeans & { readonly directory: string };

/** Where the copy of a bundle is kept. It is named after its secrets, so no write replaces a copy of other keys. */
export function copyPath(directory: string, bundle: SecretsBundle): string {
  return join(directory, 'documents', `unexported.${secretsFingerprint(bundle).slice(0, 12)}.yaml`);
}

/** The paths of a directory's copies. There is more than one only while none has every key that may be in use. */
export async function copyPaths({ files, directory }: Pick<Folder, 'files' | 'directory'>): Promise<string[]> {
  const folder = join(directory, 'documents');
  return (await files.list(folder))
    .filter(isUnexportedCopy)
    .sort()
    .map((name) => join(folder, name));
}

/** Keeps the exact bytes of a bundle file, and so its encryption. The caller must hold the write lock. */
export async function writeCopy(at: Folder, bundle: SecretsBundle, bytes: Uint8Array): Promise<void> {
  const path = copyPath(at.directory, bundle);
  await ensureDirectory(at.files, dirname(path));
  await replaceFile(at, path, bytes);
}

/** Whether the directory has a copy of exactly this file. */
export async function hasCopy(at: Folder, document: BundleDocument): Promise<boolean> {
  const kept = await at.files.read(copyPath(at.directory, document.bundle));
  return kept !== undefined && Buffer.compare(kept, await document.write()) === 0;
}
