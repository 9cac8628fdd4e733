import { basename, dirname, join, sep } from 'node:path';
import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import { type EncryptedFile, recogniseEncrypted } from '../../../pkg/yaml/index.ts';
import { likelyContent } from '../../store/directory/encrypted-bundle.ts';
import { isOwnFile, ownFiles } from '../../store/files/layout.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readOrigin } from '../import/origin.ts';
import { collectFiles, withWorkTrees } from './stale-files.ts';

/** An encrypted file of the owner's. Ichor does not decrypt it, so it may also be another cluster's. */
export interface EncryptedCopy extends EncryptedFile {
  readonly path: string;
}

/** Recognises an encrypted bundle, machine config or credential. `folders` are those of the cluster's own files. */
export function encryptedCopyIn(text: string, path: string, folders: readonly string[]): EncryptedCopy | undefined {
  const file = recogniseEncrypted(text);
  // Only its place suggests that a file without readable field names has to do with this cluster.
  if (file === undefined || (file.format === 'binary' && !folders.includes(dirname(path)))) return undefined;
  const holds = likelyContent(file, basename(path));
  return holds && { ...file, holds, path };
}

/**
 * Finds the encrypted files below the cluster directory. If none is a bundle, and Ichor does not know where the owner
 * keeps that, it adds the encrypted bundles in the rest of the git work tree.
 */
export async function encryptedCopiesOf(
  store: Pick<ClusterStore, 'readBundle'>,
  directory: string,
  rotation?: OperationSpec['rotation'],
): Promise<EncryptedCopy[]> {
  const bundle = await store.readBundle();
  const origin = await readOrigin(directory);
  const used = [bundle.path, origin?.path, rotation?.to?.path, rotation?.to?.path?.replace(/#[^#]*$/, '')];
  const folders = [directory, dirname(bundle.path)];
  const isSourceKnown = bundle.encryption === 'sops' || origin !== undefined;
  const roots = isSourceKnown ? [directory] : await withWorkTrees(folders);
  const found = await collectFiles(
    { roots, skips: (path) => used.includes(path) || isOwnAnywhere(path) },
    (text, path) => encryptedCopyIn(text, path, folders),
  );
  const below = found.filter(({ path }) => path.startsWith(join(directory, sep)));
  return below.some(isBundle) ? below : found.filter((each) => below.includes(each) || isBundle(each));
}

export function isBundle({ holds }: EncryptedCopy): boolean {
  return holds === 'bundle';
}

/** Whether Ichor wrote a file, for this cluster directory or for another one in the work tree. */
export function isOwnAnywhere(path: string): boolean {
  return isOwnFile(basename(path)) || ownFiles(dirname(dirname(path)))(path);
}
