import { basename, dirname, join } from 'node:path';
import { differingTargets, extractBundle, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type EncryptedFile, recogniseEncrypted } from '../../../pkg/yaml/index.ts';
import { EXPORT_NAME } from '../../store/directory/encrypted-bundle.ts';
import { documentsIn } from '../../store/documents.ts';
import { findBundle } from '../../store/index.ts';
import { encryptedCopyIn, isBundle, isOwnAnywhere } from '../stale/encrypted-copies.ts';
import { secretsMatcher } from '../stale/secrets-matcher.ts';
import { collectFiles, SEARCH_LIMITS, workTreesOf } from '../stale/stale-files.ts';

/** A file in which the owner seems to keep the cluster's bundle. */
export interface NearbySource {
  readonly path: string;
  readonly kind: 'bundle' | 'Terraform state' | 'Terraform JSON';
  /** Set if it is encrypted, and so may be another cluster's. */
  readonly encrypted?: EncryptedFile;
  /** Whether Ichor would use it as it is, with its folder as the cluster directory. */
  readonly isInPlace: boolean;
}

/**
 * Searches for the owner's copy of a bundle that was read from the cluster into `directory`. It covers the git work
 * trees of that and the working directory. Plain files come first, because they are certain to be this cluster's.
 */
export async function nearbySources(
  bundle: SecretsBundle,
  directory: string,
  workingDirectory: string,
): Promise<NearbySource[]> {
  const folders = [directory, workingDirectory];
  const matches = await secretsMatcher(documentsIn(new Map()), bundle);
  const skips = (path: string): boolean => path === join(directory, 'secrets.yaml') || isBackup(path);
  const tops = await workTreesOf(folders);
  // Outside git, the working directory may be any folder, even the root, so its subfolders are left alone.
  const where = tops.length > 0 ? { roots: tops } : { roots: folders, limits: { ...SEARCH_LIMITS, depth: 0 } };
  const found = await collectFiles({ ...where, skips }, (text, path) => {
    const encrypted = encryptedCopyIn(text, path, folders);
    return (encrypted ? isBundle(encrypted) : matches(text) && !recogniseEncrypted(text))
      ? { path, text, encrypted }
      : undefined;
  });
  const sources: NearbySource[] = [];
  for (const { path, text, encrypted } of found) {
    const kind = encrypted ? 'bundle' : await kindOf(text, path, bundle);
    if (kind) sources.push({ path, kind, isInPlace: isInPlace(path), ...(encrypted && { encrypted }) });
  }
  return sources.sort((a, b) => Number('encrypted' in a) - Number('encrypted' in b));
}

/** Whether Terraform or Ichor wrote the file as a spare copy. */
function isBackup(path: string): boolean {
  const name = basename(path);
  return name.endsWith('.backup') || EXPORT_NAME.test(name) || isOwnAnywhere(path);
}

async function kindOf(text: string, path: string, bundle: SecretsBundle): Promise<NearbySource['kind'] | undefined> {
  const found = await extractBundle(Buffer.from(text), { path, trust: [bundle.talos.certificate] }).catch(
    () => undefined,
  );
  if (found === undefined || differingTargets(found.document.bundle, bundle).length > 0) return undefined;
  if (found.source.kind === 'terraform')
    return found.source.resource === undefined ? 'Terraform JSON' : 'Terraform state';
  return found.source.kind === 'bundle' ? 'bundle' : undefined;
}

function isInPlace(path: string): boolean {
  try {
    return findBundle(dirname(path)) === path;
  } catch {
    // An invalid topf.yaml in another folder must not fail the import.
    return false;
  }
}
