import {
  type BundleCredentials,
  BundleError,
  backupKey,
  openBundle,
  type SecretsBundle,
} from '../../pkg/bundle/index.ts';
import { Secret } from '../../pkg/pki/index.ts';

/** The files of a store's archive. */
export interface ArchiveFiles {
  list(): Promise<readonly string[]>;
  read(name: string): Promise<Uint8Array | undefined>;
}

/** The archived bundles that can be decrypted. One whose recipients have all left is skipped. */
export async function openArchive(
  files: ArchiveFiles,
  current: SecretsBundle,
  credentials: BundleCredentials = {},
): Promise<SecretsBundle[]> {
  const keys = [{ passphrase: Secret.of('passphrase', backupKey(current).expose()) }, credentials];
  const bundles: SecretsBundle[] = [];
  for (const name of (await files.list()).filter((each) => /^secrets-[0-9a-f]{12}/.test(each))) {
    const bytes = await files.read(name);
    const bundle = bytes && (await openWithAny(bytes, name, keys));
    if (bundle?.clusterId === current.clusterId) bundles.push(bundle);
  }
  return bundles;
}

async function openWithAny(
  bytes: Uint8Array,
  path: string,
  keys: readonly BundleCredentials[],
): Promise<SecretsBundle | undefined> {
  for (const key of keys) {
    try {
      return (await openBundle(bytes, { path, ...key })).bundle;
    } catch (error) {
      if (!(error instanceof BundleError)) throw error;
    }
  }
  return undefined;
}
