import { type BundleCredentials, BundleError, openBundle, type SecretsBundle } from '../../pkg/bundle/index.ts';
import { Secret } from '../../pkg/pki/index.ts';
import { clusterIdDigest, readBackupKeys, readClusterIdDigests } from './backup-keys.ts';
import type { ClusterStore } from './store.ts';

/** The files of a store's archive. */
export interface ArchiveFiles {
  list(): Promise<readonly string[]>;
  read(name: string): Promise<Uint8Array | undefined>;
}

export interface WritableArchive extends ArchiveFiles {
  write(name: string, bytes: Uint8Array): Promise<void>;
  remove(name: string): Promise<void>;
}

/** The archived bundles that can be decrypted. One that is revoked, or whose recipients have all left, is skipped. */
export async function openArchive(
  files: ArchiveFiles,
  store: Pick<ClusterStore, 'readBundle' | 'readDocument'>,
  credentials: BundleCredentials = {},
): Promise<SecretsBundle[]> {
  const { bundle: current } = await store.readBundle();
  const backupKeys = await readBackupKeys(store, current);
  const keys = [...backupKeys.map((key) => ({ passphrase: Secret.of('passphrase', key.expose()) })), credentials];
  const identities = await readClusterIdDigests(store, current);
  const bundles: SecretsBundle[] = [];
  for (const name of await trustedNames(files)) {
    const bytes = await files.read(name);
    const bundle = bytes && (await openWithAny(bytes, name, keys));
    if (bundle !== undefined && identities.includes(clusterIdDigest(bundle))) bundles.push(bundle);
  }
  return bundles;
}

/**
 * Renames every archived bundle to `secrets-revoked-*`, so that Ichor never trusts its Talos CA again. The files are
 * kept, because one may hold the only copy of a key that an old snapshot needs. Idempotent.
 */
export async function revokeArchive(files: WritableArchive): Promise<void> {
  for (const name of await trustedNames(files)) {
    const bytes = await files.read(name);
    if (bytes !== undefined) await files.write(name.replace('secrets-', 'secrets-revoked-'), bytes);
    await files.remove(name);
  }
}

async function trustedNames(files: ArchiveFiles): Promise<string[]> {
  return (await files.list()).filter((name) => /^secrets-[0-9a-f]{12}/.test(name));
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
