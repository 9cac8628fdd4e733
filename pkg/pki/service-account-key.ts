import { createPublicKey, type KeyObject } from 'node:crypto';
import { type Fingerprint, sha256 } from './certificate.ts';
import { PkiError } from './errors.ts';
import { asGoSeesIt, firstKey } from './in-use.ts';
import { type KeyAlgorithm, signerTypeOf } from './key-types.ts';
import { parsePem, writePemBlock } from './pem.ts';
import { generatePrivateKey, keyAlgorithm, keyObjectOf, writePrivateKey } from './private-key.ts';
import { confirmRsa } from './rsa-second-reader.ts';
import type { PrivateKeyPem, Secret } from './secret.ts';

/** The key pair that signs and verifies service-account tokens. */
export interface ServiceAccountKey {
  readonly privateKey: PrivateKeyPem;
  /** PEM text, `PUBLIC KEY` for RSA and `EC PUBLIC KEY` for ECDSA as Talos writes it, ending in a newline. */
  readonly publicKey: string;
  /** SHA-256 of the SubjectPublicKeyInfo. */
  readonly fingerprint: Fingerprint;
  /**
   * Set if the key's file stores another public key than Go computes, such as a compressed point. Releases before
   * 0.13.0 stored the fingerprint of this form.
   */
  readonly asWritten?: ServiceAccountKey;
}

/** A public key from the list of accepted service-account keys in a machine config. */
export interface PublicKey {
  /** One block, as it was written, ending in a newline. */
  readonly pem: string;
  /** SHA-256 of the SubjectPublicKeyInfo. */
  readonly fingerprint: Fingerprint;
}

const PUBLIC_LABELS = new Set(['PUBLIC KEY', 'EC PUBLIC KEY', 'ED25519 PUBLIC KEY']);

/** Creates a service-account key pair. The default is RSA 4096, as in configs for Talos versions after 1.6. */
export async function createServiceAccountKey(
  options: { readonly algorithm?: KeyAlgorithm } = {},
): Promise<ServiceAccountKey> {
  const key = writePrivateKey(await generatePrivateKey(options.algorithm ?? 'rsa-4096'));
  await confirmRsa({ key });
  return parseServiceAccountKey(key);
}

/**
 * Reads a service-account key pair from its private key.
 *
 * @param where the file or field, for the error.
 * @throws {PkiError} `invalid-pem` or `invalid-key`, also for a key that cannot sign tokens.
 */
export function parseServiceAccountKey(pem: string | Secret, where?: string): ServiceAccountKey {
  const written = firstKey(pem, where);
  const privateKey = asGoSeesIt(written);
  const algorithm = keyAlgorithm(privateKey);
  if (!signerTypeOf(algorithm)?.serviceAccount) {
    const message = `service-account tokens are signed with RSA or ECDSA (P-256, P-384 or P-521) keys, found ${algorithm}`;
    throw new PkiError('invalid-key', message, { where });
  }
  return { ...serviceAccountKey(privateKey), ...(written !== privateKey && { asWritten: serviceAccountKey(written) }) };
}

/**
 * Reads one or more public keys, order kept.
 *
 * @param where the file or field, for the error.
 * @throws {PkiError} `invalid-pem` or `invalid-key`, also when there is none.
 */
export function parsePublicKeys(pem: string, where?: string): PublicKey[] {
  const blocks = parsePem(pem, where);
  if (blocks.length === 0) throw new PkiError('invalid-key', 'expected at least one public key, found none', { where });
  return blocks.map((block) => {
    if (!PUBLIC_LABELS.has(block.label)) {
      const message = `expected a public key (${[...PUBLIC_LABELS].join(', ')}), found ${block.label}`;
      throw new PkiError('invalid-key', message, { where, line: block.line });
    }
    let key: KeyObject;
    try {
      key = createPublicKey({ key: Buffer.from(block.bytes), format: 'der', type: 'spki' });
    } catch (cause) {
      throw new PkiError('invalid-key', `the ${block.label} block holds no public key`, {
        where,
        line: block.line,
        cause,
      });
    }
    return { pem: block.text, fingerprint: sha256(key.export({ type: 'spki', format: 'der' })) };
  });
}

function serviceAccountKey(privateKey: PrivateKeyPem): ServiceAccountKey {
  const key = createPublicKey(keyObjectOf(privateKey));
  const der = key.export({ type: 'spki', format: 'der' });
  const label = key.asymmetricKeyType === 'ec' ? 'EC PUBLIC KEY' : 'PUBLIC KEY';
  return { privateKey, publicKey: writePemBlock(label, der), fingerprint: sha256(der) };
}
