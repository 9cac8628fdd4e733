import { hash } from 'node:crypto';
import { join } from 'node:path';
import {
  type BundleDocument,
  createEnvelope,
  exportFingerprint,
  joinSecretsOf,
  requireSealingKey,
  type SecretsBundle,
  sealingKey,
  secretsFingerprint,
} from '../../../pkg/bundle/index.ts';
import { joinFingerprints, Secret } from '../../../pkg/pki/index.ts';
import { ensureDirectory, removeFile, replaceFile } from './atomic-file.ts';
import {
  type BundleFiles,
  type PreviousFile,
  previousFiles,
  readBundleFile,
  shortName,
  unarchivedBundles,
  unarchivedName,
} from './bundle-files.ts';

/** The scrypt work factor for archives. It is low, because the passphrase is a derived key of 256 bits. */
const ARCHIVE_WORK_FACTOR = 10;

/**
 * Archives or removes every previous bundle that a rotation saved. See `ClusterStore.settlePrevious`.
 *
 * @param mostUnarchived how many plain bundles may stay beside the bundle. A further one is removed.
 */
export async function settlePreviousFiles(
  at: BundleFiles,
  choice: 'Archive' | 'Remove',
  mostUnarchived = Number.POSITIVE_INFINITY,
): Promise<void> {
  const { bundle } = await readBundleFile(at);
  for (const file of await previousFiles(at)) {
    const { path, kept } = file;
    // Do not archive a copy that equals the current bundle, as after a crash between saving and replacing the bundle.
    const isCurrent =
      exportFingerprint(kept.bundle) === exportFingerprint(bundle) && keysName(kept.bundle) === keysName(bundle);
    if (!isCurrent && choice === 'Archive') {
      const unarchived = join(at.directory, unarchivedName(kept.bundle));
      if (kept.encrypted || sealingKey(bundle) !== undefined) await archive(at, file, bundle);
      else if (file.isUnarchived) continue;
      else if ((await unarchivedBundles(at)).length < mostUnarchived)
        await replaceFile(at, unarchived, await kept.write());
    }
    await removeFile(at.files, path);
    at.cache.documents.delete(path);
  }
}

/**
 * Whether a replaced bundle that has not yet been archived or removed has a different Talos CA from the current one.
 */
export async function replacedTalosCa(at: BundleFiles): Promise<boolean> {
  const { fingerprint } = (await readBundleFile(at)).bundle.talos.certificate;
  return (await previousFiles(at)).some(({ kept }) => kept.bundle.talos.certificate.fingerprint !== fingerprint);
}

/**
 * Writes a replaced bundle to `archive/`. An encrypted bundle keeps its recipients. A plain one is encrypted with the
 * current backup key: its own cluster secret may have leaked, and it may hold secrets that are still in use.
 */
async function archive(at: BundleFiles, { kept, isUnarchived }: PreviousFile, current: SecretsBundle): Promise<void> {
  // Name the archive after the old bundle's CAs, or after its other secrets if the rotation changed no CA.
  const usual = shortName(kept.bundle) === shortName(current) ? keysName(kept.bundle) : shortName(kept.bundle);
  // Bundles that have waited for their archives may share either of those.
  const name = isUnarchived ? secretsFingerprint(kept.bundle).slice(0, 12) : usual;
  const directory = join(at.directory, 'archive');
  const path = join(directory, `secrets-${name}.${archiveSuffix(kept)}`);
  await ensureDirectory(at.files, directory);
  const bytes = await kept.write();
  if (kept.encrypted) return replaceFile(at, path, bytes);
  const credentials = {
    passphrase: Secret.of('passphrase', requireSealingKey(current).expose()),
    scryptWorkFactor: ARCHIVE_WORK_FACTOR,
  };
  return replaceFile(at, path, await createEnvelope(credentials, { armored: true }).seal(bytes, path));
}

/** How the name of an archive ends that is encrypted like this bundle. */
export function archiveSuffix({ encryption }: BundleDocument): string {
  return encryption === 'sops' ? 'sops.yaml' : 'yaml.age';
}

/** Names a bundle by everything but its CAs. */
function keysName(bundle: SecretsBundle): string {
  const { secretboxEncryptionSecret, aescbcEncryptionSecret, serviceAccount } = bundle;
  const keys = [secretboxEncryptionSecret?.expose(), aescbcEncryptionSecret?.expose(), serviceAccount.fingerprint];
  return hash('sha256', [...keys, ...Object.values(joinFingerprints(joinSecretsOf(bundle)))].join()).slice(0, 12);
}
