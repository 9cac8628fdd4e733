import { createPrivateKey, createPublicKey, generateKeyPair, type KeyObject } from 'node:crypto';
import { promisify } from 'node:util';
import { type Certificate, type Fingerprint, sha256 } from './certificate.ts';
import { childrenOf, readDer } from './der.ts';
import { PkiError } from './errors.ts';
import { createKeyCache } from './key-cache.ts';
import {
  algorithmOf,
  type CertificateAlgorithm,
  KEY_ALGORITHMS,
  KEY_TYPES,
  type KeyAlgorithm,
  type KeyForm,
  type KeyType,
} from './key-types.ts';
import { isMlDsa, mlDsaFormProblem, mlDsaIn, requireMlDsa, withSeedOnly } from './ml-dsa.ts';
import { parsePem, writePemBlock } from './pem.ts';
import { type PrivateKeyPem, Secret } from './secret.ts';

/** The label and form that hold a key of any algorithm. */
const GENERIC: KeyType['pem'] = { label: 'PRIVATE KEY', form: 'pkcs8' };

/** The DER form inside each private key label that Talos reads (siderolabs/crypto, x509/key.go). */
const FORMS: ReadonlyMap<string, KeyForm> = new Map(
  [...KEY_ALGORITHMS.map((algorithm) => KEY_TYPES[algorithm].pem), GENERIC].map(({ label, form }) => [label, form]),
);

const generate = promisify(generateKeyPair);

/**
 * Reads one private key under any label that Talos reads and keeps its text as it was written.
 *
 * @param where the file or field, for the error.
 * @throws {PkiError} `invalid-pem` or `invalid-key`; the message never quotes the key.
 */
export function parsePrivateKey(pem: string | Secret, where?: string): PrivateKeyPem {
  const text = typeof pem === 'string' ? pem : pem.expose();
  if (text.trim() === '******') {
    throw new PkiError('invalid-key', 'the private key is redacted ("******"): read it from the original', { where });
  }
  const [block, second] = parsePem(text, where);
  if (block === undefined || second !== undefined) {
    const found = block === undefined ? 'no PEM block' : `a second block (${second?.label}) at line ${second?.line}`;
    throw new PkiError('invalid-key', `expected exactly one private key, found ${found}`, { where });
  }
  const key = Secret.of('private-key', block.text);
  const fingerprint = validKeys(block.text, () => publicFingerprint(decodeBlock(block.label, block.bytes, where)));
  fingerprints.set(key, fingerprint);
  return key;
}

const validKeys = createKeyCache<Fingerprint>();

/** Converts a key to a Node `KeyObject`, for signing and TLS. Keep it no longer than an exposed secret. */
export function keyObjectOf(key: PrivateKeyPem): KeyObject {
  const [block] = parsePem(key.expose());
  if (block === undefined) throw new PkiError('invalid-key', 'expected a private key, found no PEM block');
  return decodeBlock(block.label, block.bytes);
}

/**
 * The same key as PKCS#8 under `PRIVATE KEY`, for Node's TLS and for OpenSSL,
 * which both refuse Talos's `ED25519 PRIVATE KEY`.
 */
export function toPkcs8(key: PrivateKeyPem): PrivateKeyPem {
  const known = pkcs8.get(key);
  if (known !== undefined) return known;
  const written = write(keyObjectOf(key), GENERIC);
  pkcs8.set(key, written);
  return written;
}

/** Caches the PKCS#8 form of each key for the key's lifetime, because every TLS connection needs that form. */
const pkcs8 = new WeakMap<PrivateKeyPem, PrivateKeyPem>();

/**
 * Writes a key under Talos's own label: PKCS#8, SEC1 or PKCS#1, by its algorithm.
 *
 * @param label replaces that label. The key is then written as PKCS#8.
 */
export function writePrivateKey(key: KeyObject, label?: string): PrivateKeyPem {
  const own = writtenForm(key);
  return write(key, label === undefined || label === own.label ? own : { ...GENERIC, label });
}

function write(key: KeyObject, { label, form }: KeyType['pem']): PrivateKeyPem {
  const der = key.export({ type: form, format: 'der' });
  return Secret.of('private-key', writePemBlock(label, isMlDsa(algorithmOf(key)) ? withSeedOnly(der) : der));
}

/** The PEM label of a key, such as `EC PRIVATE KEY`; safe to print. */
export function keyLabel(key: PrivateKeyPem): string {
  return parsePem(key.expose()).find(({ label }) => label.endsWith(GENERIC.label))?.label ?? GENERIC.label;
}

/**
 * Creates a key. RSA takes about a second for 4096 bits; it runs off the main thread.
 */
export async function generatePrivateKey(algorithm: KeyAlgorithm): Promise<KeyObject> {
  if (isMlDsa(algorithm)) requireMlDsa(algorithm);
  const { type, ...options } = KEY_TYPES[algorithm].node;
  // Node.js has one overload for each type, and none for their union.
  return (await generate(type as 'rsa', options as { modulusLength: number })).privateKey;
}

/** The algorithm of a private key. */
export function keyAlgorithm(key: PrivateKeyPem): CertificateAlgorithm {
  return algorithmOf(keyObjectOf(key));
}

/** SHA-256 of the SubjectPublicKeyInfo of the key's public half; safe to print. */
export function keyFingerprint(key: PrivateKeyPem): Fingerprint {
  const known = fingerprints.get(key);
  if (known !== undefined) return known;
  const fingerprint = publicFingerprint(keyObjectOf(key));
  fingerprints.set(key, fingerprint);
  return fingerprint;
}

function publicFingerprint(key: KeyObject): Fingerprint {
  return sha256(createPublicKey(key).export({ type: 'spki', format: 'der' }));
}

/** Caches the fingerprint for the life of each key. */
const fingerprints = new WeakMap<PrivateKeyPem, Fingerprint>();

/** Whether `key` is the private half of the key in `certificate`. */
export function keyFits(certificate: Certificate, key: PrivateKeyPem): boolean {
  return keyFingerprint(key) === certificate.publicKeyFingerprint;
}

function decodeBlock(label: string, bytes: Uint8Array, where?: string): KeyObject {
  const mlDsa = mlDsaIn(bytes);
  // Earlier releases stored ML-DSA keys under other labels. Such a rotation must open to be aborted; `lintCa` stops it.
  const isMisnamed = mlDsa !== undefined && label.endsWith(GENERIC.label) && !FORMS.has(label);
  const isGeneric = label === GENERIC.label || isMisnamed;
  const form = isGeneric ? GENERIC.form : FORMS.get(label);
  if (label === 'ENCRYPTED PRIVATE KEY') {
    throw new PkiError('invalid-key', 'the private key is encrypted: decrypt it first (openssl pkey -in …)', { where });
  }
  if (mlDsa !== undefined) {
    const problem = isGeneric
      ? mlDsaFormProblem(bytes, mlDsa)
      : `the ${label} block holds a key of another algorithm: ${mlDsa}. Its label must be PRIVATE KEY`;
    if (problem !== undefined) throw new PkiError('invalid-key', problem, { where });
    requireMlDsa(mlDsa, where);
  }
  if (form === undefined) {
    const known = [...FORMS.keys()].join(', ');
    throw new PkiError('invalid-key', `expected a private key (${known}), found ${label}`, { where });
  }
  let key: KeyObject;
  try {
    // OpenSSL accepts any encoding under any label. Go, and therefore Talos, requires the one that the label names.
    if (formOf(bytes) !== form) throw new RangeError('another form');
    key = createPrivateKey({ key: Buffer.from(bytes), format: 'der', type: form });
  } catch {
    // Omit the cause, because the library's message could quote the key.
    throw new PkiError('invalid-key', `the ${label} block holds no ${form.toUpperCase()} private key`, { where });
  }
  if (!isGeneric && writtenForm(key).label !== label) {
    const message = `the ${label} block holds a key of another algorithm: ${algorithmOf(key)}`;
    throw new PkiError('invalid-key', message, { where });
  }
  return key;
}

/** Tells the three forms apart by what follows the version: an algorithm, an octet string or the modulus. */
export function formOf(bytes: Uint8Array): KeyForm | undefined {
  const outer = readDer(bytes);
  if (outer.length !== 1) return undefined;
  const tag = childrenOf(outer[0])[1]?.tag;
  return tag === 0x30 ? 'pkcs8' : tag === 0x04 ? 'sec1' : tag === 0x02 ? 'pkcs1' : undefined;
}

/** Goes by the family, so that a key of an unusual size or curve has a form too. */
function writtenForm({ asymmetricKeyType }: KeyObject): KeyType['pem'] {
  return Object.values(KEY_TYPES).find(({ node }) => node.type === asymmetricKeyType)?.pem ?? GENERIC;
}
