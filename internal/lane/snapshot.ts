import { createHash } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { backupKey, createEnvelope, requireSealingKey, type SecretsBundle } from '../../pkg/bundle/index.ts';
import { Secret } from '../../pkg/pki/index.ts';

/** The largest snapshot that is held in memory. For a larger database, the user takes a snapshot with other tools. */
export const LARGEST_SNAPSHOT_BYTES = 512 * 1024 * 1024;

/** A snapshot, or the reason why it could not be taken. */
export type Taken =
  | { readonly ok: true; readonly bytes: Buffer; readonly sha256: string }
  | { readonly ok: false; readonly problem: string };

/** Collects a snapshot and verifies the SHA-256 that etcd appends as its last 32 bytes, as `snapshot restore` does. */
export async function collectSnapshot(chunks: AsyncIterable<Uint8Array>): Promise<Taken> {
  const parts: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of chunks) {
    size += chunk.length;
    if (size > LARGEST_SNAPSHOT_BYTES) {
      return { ok: false, problem: `it is larger than ${LARGEST_SNAPSHOT_BYTES / 1024 ** 2} MiB` };
    }
    parts.push(chunk);
  }
  const bytes = Buffer.concat(parts);
  return isWhole(bytes)
    ? { ok: true, bytes, sha256: bytes.subarray(-32).toString('hex') }
    : { ok: false, problem: `its ${bytes.length} bytes do not end in their SHA-256` };
}

/** Whether a snapshot is complete: its last 32 bytes are the SHA-256 of the bytes before them. */
export function isWhole(bytes: Uint8Array): boolean {
  if (bytes.length <= 32) return false;
  const sum = createHash('sha256').update(bytes.subarray(0, -32)).digest();
  return sum.equals(bytes.subarray(-32));
}

/** Writes a snapshot encrypted with the backup key of the cluster (`age -d` opens it), mode 0600. */
export async function sealSnapshot(bytes: Uint8Array, bundle: SecretsBundle, path: string): Promise<void> {
  await writeFile(path, await envelopeOf(requireSealingKey(bundle)).seal(bytes, path), { mode: 0o600, flag: 'wx' });
}

/**
 * Decrypts a snapshot file with the bundle's backup key, and verifies its checksum. Throws if the key does not match.
 */
export async function openSnapshot(path: string, bundle: SecretsBundle): Promise<{ whole: boolean; sha256: string }> {
  const bytes = await envelopeOf(backupKey(bundle)).open(await readFile(path), path);
  return { whole: isWhole(bytes), sha256: Buffer.from(bytes.subarray(-32)).toString('hex') };
}

/**
 * Sets up age encryption with a backup key as the passphrase. The scrypt work factor is low, because the key
 * is already 256 random bits.
 */
function envelopeOf(key: Secret<'backup-key'>) {
  const passphrase = Secret.of('passphrase', key.expose());
  return createEnvelope({ passphrase, scryptWorkFactor: 10 }, { armored: false });
}
