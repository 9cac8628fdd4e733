import { randomBytes } from 'node:crypto';
import { PkiError } from './errors.ts';
import { Secret } from './secret.ts';

/** The providers of kube-apiserver's encryption at rest that hold a local key. */
export type EncryptionProvider = 'secretbox' | 'aescbc' | 'aesgcm';

/** One key of an encryption configuration. */
export interface EncryptionKey {
  readonly provider: EncryptionProvider;
  /** The key's name. It is stored, unauthenticated, with every value that the key encrypts, so never rename a key. */
  readonly name: string;
  /** Standard base64, as written in the configuration. */
  readonly secret: Secret<'encryption-key'>;
}

/** The key lengths in bytes that kube-apiserver accepts. With any other length, it exits at startup. */
const LENGTHS: Readonly<Record<EncryptionProvider, readonly number[]>> = {
  secretbox: [32],
  aescbc: [16, 24, 32],
  aesgcm: [16, 24, 32],
};

/**
 * Creates a key of 32 random bytes.
 *
 * @param random the source of the bytes. Defaults to the system's random generator.
 * @throws {PkiError} `invalid-key` for a name that is empty or contains a colon, because stored values begin with
 *   `k8s:enc:<provider>:v1:<name>:`.
 */
export function createEncryptionKey(
  provider: EncryptionProvider,
  name: string,
  random: (bytes: number) => Uint8Array = randomBytes,
): EncryptionKey {
  if (name.includes(':'))
    throw new PkiError('invalid-key', `"${name}" is not a valid encryption key name: it contains a colon`);
  return parseEncryptionKey(provider, name, Buffer.from(random(32)).toString('base64'));
}

/**
 * Validates an existing encryption key.
 *
 * @param where the file or field, for the error.
 * @throws {PkiError} `invalid-key` for bad base64, a length that the provider does not accept, or a missing name.
 */
export function parseEncryptionKey(
  provider: EncryptionProvider,
  name: string,
  base64: string | Secret,
  where?: string,
): EncryptionKey {
  const text = typeof base64 === 'string' ? base64 : base64.expose();
  if (name === '') throw new PkiError('invalid-key', `a ${provider} key has no name`, { where });
  const bytes = Buffer.from(text, 'base64');
  // Node ignores invalid base64 characters. Go ignores only line breaks, and the spare bits of the last character.
  const compact = text.replaceAll(/[\r\n]/g, '');
  if (compact.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(compact)) {
    throw new PkiError('invalid-key', `${provider} key ${name}: expected standard base64`, { where });
  }
  const lengths = LENGTHS[provider];
  if (!lengths.includes(bytes.length)) {
    const expected = new Intl.ListFormat('en', { type: 'disjunction' }).format(lengths.map(String));
    const message = `${provider} key ${name}: expected ${expected} bytes, found ${bytes.length}`;
    throw new PkiError('invalid-key', message, { where });
  }
  return { provider, name, secret: Secret.of('encryption-key', text) };
}
