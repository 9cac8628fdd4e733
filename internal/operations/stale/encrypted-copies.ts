import { basename, dirname, join, relative, sep } from 'node:path';
import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import { gitTopOf, shellQuote } from '../../../pkg/files/index.ts';
import { type EncryptedFile, recogniseEncrypted } from '../../../pkg/yaml/index.ts';
import { likelyContent } from '../../store/directory/encrypted-bundle.ts';
import { ownFiles } from '../../store/directory/layout.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readOrigin } from '../import/origin.ts';
import { findFiles } from './stale-files.ts';

/** An encrypted file of the owner's. Ichor does not decrypt it, so it may also be another cluster's. */
export interface EncryptedCopy extends EncryptedFile {
  readonly path: string;
}

/** The encrypted bundles, machine configs and credentials near a cluster directory. */
export interface EncryptedCopies {
  /** The files that a plain bundle may have been decrypted from. Decrypting one again would overwrite the new keys. */
  readonly sources: readonly EncryptedCopy[];
  readonly others: readonly EncryptedCopy[];
}

/**
 * Finds the encrypted files below the cluster directory. For a plain bundle without an encrypted one there, it widens
 * the search folder by folder, up to the top of the git work tree. It stops at the nearest, because a repository may
 * hold several clusters.
 */
export async function encryptedCopiesOf(
  store: Pick<ClusterStore, 'readBundle'>,
  directory: string,
  rotation?: OperationSpec['rotation'],
): Promise<EncryptedCopies> {
  const bundle = await store.readBundle();
  const origin = await readOrigin(directory);
  const isOwn = ownFiles(directory);
  const used = [bundle.path, origin?.path, rotation?.to?.path, rotation?.to?.path?.replace(/#[^#]*$/, '')];
  const mayBeDecrypted = !bundle.encrypted && origin === undefined;
  const top = mayBeDecrypted ? await gitTopOf(directory).catch(() => undefined) : undefined;
  const roots = [...new Set([directory, dirname(bundle.path), ...foldersUpTo(top ?? directory, directory)])];
  const found: EncryptedCopy[] = [];
  await findFiles({ roots, skips: (path) => used.includes(path) || isOwn(path) }, (text, path) => {
    const file = recogniseEncrypted(text);
    // Only its place suggests that a file without readable field names has to do with this cluster.
    const isPlaced = file?.format !== 'binary' || [directory, dirname(bundle.path)].includes(dirname(path));
    const holds = file && isPlaced ? likelyContent(file, basename(path)) : undefined;
    if (file && holds) found.push({ ...file, holds, path });
    return false;
  });
  const below = (root: string): EncryptedCopy[] =>
    found.filter(({ path }) => path.startsWith(join(root, sep))).toSorted((a, b) => (a.path < b.path ? -1 : 1));
  const bundlesBelow = (root: string): EncryptedCopy[] => below(root).filter(({ holds }) => holds === 'bundle');
  const beside = bundlesBelow(dirname(bundle.path)).filter(({ path }) => dirname(path) === dirname(bundle.path));
  const nearest = [beside.filter(({ format }) => format !== 'binary'), beside, ...roots.map(bundlesBelow)];
  const sources = bundle.encrypted ? [] : (nearest.find((files) => files.length > 0) ?? []);
  return { sources, others: below(directory).filter((each) => !sources.includes(each)) };
}

function foldersUpTo(top: string, folder: string): string[] {
  const isBelow = folder !== top && !relative(top, folder).startsWith('..');
  return isBelow ? [dirname(folder), ...foldersUpTo(top, dirname(folder))] : [];
}

/** Whether the content and the place of the only candidate leave no doubt that the bundle was decrypted from it. */
export function isCertain(sources: readonly EncryptedCopy[], bundlePath: string): boolean {
  return (
    sources.length === 1 &&
    sources.every((each) => each.format !== 'binary' && dirname(each.path) === dirname(bundlePath))
  );
}

/** The command that writes the plain bundle into an encrypted file and keeps its recipients, if its tool has one. */
export function encryptCommand({ tool, format, path }: EncryptedCopy, bundlePath: string): string | undefined {
  const [plain, file] = [shellQuote(bundlePath), shellQuote(path)];
  if (tool === 'talm') return `(cd ${shellQuote(dirname(path))} && talm init --encrypt)`;
  if (tool === 'Ansible Vault' && format === 'binary') return `ansible-vault encrypt --output ${file} ${plain}`;
  if (tool !== 'SOPS') return undefined;
  // sops takes the format from the file's name.
  const assumed = /\.ya?ml$/.test(path) ? 'yaml' : path.endsWith('.json') ? 'json' : 'binary';
  const types = assumed === format ? '' : `--input-type ${format} --output-type ${format} `;
  // An edit keeps the data key, which a former recipient may still have.
  return `SOPS_EDITOR=${shellQuote(`cp ${plain}`)} sops edit ${types}${file} && sops rotate -i ${types}${file}`;
}
