import { decodeLossy, encryptedProblem, looksLikeSops, recogniseEncrypted } from '../yaml/index.ts';
import { readAgeHeader } from './age-file.ts';
import { type AgeCredentials, isAgeEncrypted, openEnvelope } from './envelope.ts';
import { BundleError } from './error.ts';
import type { Encryption, Opened } from './protection.ts';
import { recipientsOf, sopsReaders } from './sops/metadata.ts';
import type { SopsOptions } from './sops/program.ts';
import { decrypt, openSops, requireSopsFile } from './sops/protection.ts';

/** The age credentials and SOPS settings with which a bundle is decrypted. */
export type BundleCredentials = AgeCredentials & SopsOptions;

/** How to open a bundle. */
export interface OpenBundleOptions extends BundleCredentials {
  /** The file's name for messages; nothing is read from it. */
  readonly path: string;
}

/** How a file is encrypted, if it is. Decrypts nothing. */
export function encryptionOf(bytes: Uint8Array, path: string): Encryption | undefined {
  if (isAgeEncrypted(bytes, path)) return 'age';
  return looksLikeSops(decodeLossy(bytes)) ? 'sops' : undefined;
}

/**
 * A summary of who can decrypt a file, for comparing two files. For age, the header reveals only the number and types
 * of the recipients. Decrypts nothing.
 */
export function readersOf(bytes: Uint8Array, path: string): string {
  if (encryptionOf(bytes, path) !== 'sops') return readAgeHeader(bytes, path)?.stanzas.toSorted().join() ?? '';
  return JSON.stringify(recipientsOf(requireSopsFile(bytes, path), path));
}

/** Stands for a recipient of an age file, which names none. */
export const UNNAMED_READER = 'an age key';

/** One name for each key that a file is encrypted for. Decrypts nothing. */
export function namedReaders(bytes: Uint8Array, path: string): string[] {
  if (encryptionOf(bytes, path) === 'sops') return sopsReaders(requireSopsFile(bytes, path), path);
  return (
    readAgeHeader(bytes, path)?.stanzas.map((type) => (type === 'scrypt' ? 'its passphrase' : UNNAMED_READER)) ?? []
  );
}

/** Decrypts a file that `BundleDocument.seal` wrote, without needing that bundle. A plain file is returned as is. */
export async function decryptFile(bytes: Uint8Array, options: OpenBundleOptions): Promise<Uint8Array> {
  const encryption = encryptionOf(bytes, options.path);
  if (encryption === 'sops') return decrypt(bytes, options.path, options);
  return encryption === 'age' ? (await openEnvelope(bytes, options, options.path)).plain : bytes;
}

/** Decrypts a file that is encrypted with age or SOPS. A plain file is returned as it is. */
export async function openFile(bytes: Uint8Array, options: OpenBundleOptions): Promise<Opened> {
  const { path } = options;
  if (bytes.length === 0) throw new BundleError('missing', { path }, 'is empty. Restore it from a backup');
  if (!isAgeEncrypted(bytes, path)) {
    const encrypted = recogniseEncrypted(decodeLossy(bytes));
    if (encrypted !== undefined && encrypted.tool !== 'SOPS') {
      const piped = encrypted.tool === 'Ansible Vault' ? ', and pipe it to ichor cluster import with --secrets -' : '';
      throw new BundleError('encrypted', { path }, encryptedProblem(encrypted) + piped);
    }
    return (await openSops(bytes, path, options)) ?? { plain: bytes, protection: undefined };
  }
  const { plain, envelope, recipients } = await openEnvelope(bytes, options, path);
  const { byPassphrase, seal, open } = envelope;
  const readers = namedReaders(bytes, path).map((name, index) => recipients[index] ?? name);
  return { plain, protection: { kind: 'age', byPassphrase, readers, reseal: seal, sealYaml: seal, seal, open } };
}
