// What only ML-DSA keys need: Go reads one encoding of them, and not every Node.js has them.
import { generateKeyPairSync } from 'node:crypto';
import { childrenOf, type DerValue, dottedOid, readDer } from './der.ts';
import { PkiError } from './errors.ts';
import { type CertificateAlgorithm, KEY_ALGORITHMS, KEY_TYPES, type KeyAlgorithm, keyTypeOf } from './key-types.ts';

/** The tag of the `seed` choice of a private key, and the seed's length (RFC 9881, section 6). */
const SEED = [0x80, 32] as const;

const SEED_ONLY = '-provparam ml-dsa.output_formats=seed-only';

export function isMlDsa(algorithm: CertificateAlgorithm): boolean {
  return keyTypeOf(algorithm)?.family === 'ML-DSA';
}

/** The parameter set that a SubjectPublicKeyInfo or a PKCS #8 key names, if it is ML-DSA. Needs no support for it. */
export function mlDsaIn(der: Uint8Array): KeyAlgorithm | undefined {
  try {
    const [oid] = childrenOf(childrenOf(readDer(der)[0]).find(({ tag }) => tag === 0x30));
    const named = oid === undefined ? '' : dottedOid(oid.content);
    return KEY_ALGORITHMS.find((algorithm) => isMlDsa(algorithm) && named in KEY_TYPES[algorithm].signatures);
  } catch {
    return undefined;
  }
}

/** Why Go cannot read this ML-DSA key in PKCS #8, and the cure. Undefined if it holds only its seed. */
export function mlDsaFormProblem(pkcs8: Uint8Array, algorithm: KeyAlgorithm): string | undefined {
  const key = privateKeyOf(pkcs8);
  if (key?.tag === SEED[0] && key.content.length === SEED[1]) return undefined;
  const found = `Talos reads an ML-DSA key only as PKCS #8 with the seed alone, and this ${algorithm} key`;
  return seedOf(key) === undefined
    ? `${found} has no seed in that form. If the original has one, convert that with OpenSSL 3.5 or later: openssl pkey ${SEED_ONLY} -in KEY. Otherwise make a new CA, with a key from: openssl genpkey -algorithm ${algorithm} ${SEED_ONLY}`
    : `${found} also holds its expanded form. Convert it with OpenSSL 3.5 or later: openssl pkey ${SEED_ONLY} -in KEY`;
}

/** Drops the expanded key, which some versions of Node.js and OpenSSL write beside the seed. */
export function withSeedOnly(pkcs8: Uint8Array): Uint8Array {
  const seed = seedOf(privateKeyOf(pkcs8));
  const identifier = childrenOf(readDer(pkcs8)[0])[1];
  if (seed === undefined || identifier === undefined) return pkcs8;
  const content = [0x02, 1, 0, ...identifier.whole, 0x04, SEED.length + seed.length, ...SEED, ...seed];
  return Uint8Array.from([0x30, content.length, ...content]);
}

/** @throws {PkiError} `unsupported` if this Node.js has no ML-DSA. */
export function requireMlDsa(algorithm: KeyAlgorithm, where?: string): void {
  if (hasMlDsa()) return;
  const { node, openssl } = process.versions;
  throw new PkiError(
    'unsupported',
    `the key is ${algorithm}, and this Node.js (${node}, with OpenSSL ${openssl}) has no ML-DSA. Use the Node.js that is installed with Ichor, or set ICHOR_NODE to a current Node.js 26 with OpenSSL 3.5 or later`,
    { where },
  );
}

let hasGenerated = false;

/** Whether this Node.js has ML-DSA. */
export function hasMlDsa(): boolean {
  hasGenerated ||= canGenerate();
  return hasGenerated;
}

function canGenerate(): boolean {
  try {
    generateKeyPairSync('ml-dsa-44');
    return true;
  } catch {
    return false;
  }
}

function privateKeyOf(pkcs8: Uint8Array): DerValue | undefined {
  try {
    const [key, more] = childrenOf(childrenOf(readDer(pkcs8)[0])[2]);
    return more === undefined ? key : undefined;
  } catch {
    return undefined;
  }
}

/** The seed of a key that holds both a seed and an expanded key. */
function seedOf(key: DerValue | undefined): Uint8Array | undefined {
  if (key?.tag !== 0x30 || key.content[0] !== 0x04 || key.content[1] !== SEED[1]) return undefined;
  return key.content.subarray(2, 2 + SEED[1]);
}
