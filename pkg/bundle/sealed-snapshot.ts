import { createReadStream } from 'node:fs';
import type { Secret } from '../pki/index.ts';
import type { SecretsBundle } from './bundle.ts';
import { BundleError } from './error.ts';
import { backupKey, requireSealingKey } from './fingerprint.ts';

/** A low scrypt cost (log2) for backups. The backup key has 256 random bits, so stretching it adds nothing. */
const SCRYPT_WORK_FACTOR = 10;

/** Encrypts a snapshot as it streams. The result is an age file whose passphrase is the cluster's backup key. */
export async function* sealSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  bundle: SecretsBundle,
): AsyncGenerator<Uint8Array> {
  const { Encrypter } = await import('age-encryption');
  const encrypter = new Encrypter();
  encrypter.setPassphrase(requireSealingKey(bundle).expose());
  encrypter.setScryptWorkFactor(SCRYPT_WORK_FACTOR);
  yield* await encrypter.encrypt(ReadableStream.from(chunks));
}

/**
 * Decrypts a backup file as it streams, with the bundle's backup key or one of the `earlier` ones.
 * Errors: `wrong-key`.
 */
export async function* openSnapshot(
  path: string,
  bundle: SecretsBundle,
  earlier: readonly Secret<'backup-key'>[] = [],
): AsyncGenerator<Uint8Array> {
  const { Decrypter } = await import('age-encryption');
  const decrypter = new Decrypter();
  for (const key of new Set([backupKey(bundle), ...earlier].map((each) => each.expose()))) decrypter.addPassphrase(key);
  const file = createReadStream(path);
  try {
    yield* await decrypter.decrypt(ReadableStream.from<Uint8Array>(file));
  } catch {
    const why =
      file.errored?.message ??
      'it is damaged, belongs to another cluster, or was taken before cluster.id or cluster.secret changed outside Ichor and needs the bundle from that time';
    throw new BundleError('wrong-key', { path }, `cannot be decrypted: ${why}`);
  } finally {
    file.destroy();
  }
}
