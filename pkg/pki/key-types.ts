import type { KeyObject } from 'node:crypto';

/** The key algorithms that Ichor creates and accepts. Each needs a complete row in {@link KEY_TYPES}. */
export type KeyAlgorithm =
  | 'ed25519'
  | 'ecdsa-p256'
  | 'ecdsa-p384'
  | 'ecdsa-p521'
  | 'rsa-2048'
  | 'rsa-3072'
  | 'rsa-4096'
  | 'ml-dsa-44'
  | 'ml-dsa-65'
  | 'ml-dsa-87';

/** A certificate's key algorithm. One that Ichor does not support has the prefix `other:`, as in `other:rsa-1024`. */
export type CertificateAlgorithm = KeyAlgorithm | `other:${string}`;

/** The DER form of a private key. */
export type KeyForm = 'pkcs8' | 'sec1' | 'pkcs1';

export type Digest = 'SHA-256' | 'SHA-384' | 'SHA-512';

/** Everything that depends on the algorithm of a key. */
export interface KeyType {
  /** The algorithm without its size or curve, as people write it. */
  readonly family: 'Ed25519' | 'ECDSA' | 'RSA' | 'ML-DSA';
  /** How Node.js describes such a key, and is asked to generate one. */
  readonly node:
    | { readonly type: 'ed25519' | 'ml-dsa-44' | 'ml-dsa-65' | 'ml-dsa-87' }
    | { readonly type: 'ec'; readonly namedCurve: string }
    | { readonly type: 'rsa'; readonly modulusLength: number };
  /** How Ichor writes a private key. */
  readonly pem: { readonly label: string; readonly form: KeyForm };
  /** The key of a leaf under a CA of this type. */
  readonly leaf: KeyAlgorithm;
  /** How it signs a certificate, in WebCrypto's names. `hash` is null if the algorithm has its own. */
  readonly x509: { readonly name: string; readonly namedCurve?: string; readonly hash: Digest | null };
  /**
   * The names of the signature algorithms that Talos can issue with such a key, by OID (siderolabs/crypto,
   * x509/keypair.go).
   */
  readonly signatures: Readonly<Record<string, string>>;
  /** OpenSSL's names of the TLS signature schemes that Go uses with such a key. */
  readonly tls: readonly string[];
  /** How it signs a JWS (RFC 7518, 8037 and, for ML-DSA, IANA's JOSE registry). */
  readonly jws: { readonly alg: string; readonly hash: Digest | null };
  /** What replaces a service-account key of this type. Null if kube-apiserver cannot sign tokens with one. */
  readonly serviceAccount: KeyAlgorithm | null;
  /** Whether only the Talos CA may change to this type. */
  readonly isTalosOnly: boolean;
}

/** The one list of key types. No other module may keep one. */
export const KEY_TYPES: Readonly<Record<KeyAlgorithm, KeyType>> = {
  ed25519: {
    family: 'Ed25519',
    node: { type: 'ed25519' },
    pem: { label: 'ED25519 PRIVATE KEY', form: 'pkcs8' },
    leaf: 'ed25519',
    x509: { name: 'Ed25519', hash: null },
    signatures: { '1.3.101.112': 'Ed25519' },
    tls: ['ed25519'],
    jws: { alg: 'EdDSA', hash: null },
    serviceAccount: null,
    isTalosOnly: true,
  },
  'ecdsa-p256': ecdsa(256, { curve: 'prime256v1', hash: 'SHA-256', alg: 'ES256', leaf: 'ecdsa-p256' }),
  'ecdsa-p384': ecdsa(384, { curve: 'secp384r1', hash: 'SHA-384', alg: 'ES384', leaf: 'ecdsa-p384' }),
  'ecdsa-p521': ecdsa(521, { curve: 'secp521r1', hash: 'SHA-512', alg: 'ES512', leaf: 'ecdsa-p384' }),
  'rsa-2048': rsa(2048),
  'rsa-3072': rsa(3072),
  'rsa-4096': rsa(4096),
  'ml-dsa-44': mlDsa(44, '2.16.840.1.101.3.4.3.17'),
  'ml-dsa-65': mlDsa(65, '2.16.840.1.101.3.4.3.18'),
  'ml-dsa-87': mlDsa(87, '2.16.840.1.101.3.4.3.19'),
};

/** The algorithms of {@link KEY_TYPES}, in its order. */
export const KEY_ALGORITHMS: readonly KeyAlgorithm[] = Object.keys(KEY_TYPES).filter(isKeyAlgorithm);

/** The supported families for a message, such as `Ed25519, ECDSA or RSA`. */
export const KEY_FAMILIES: string = [...new Set(KEY_ALGORITHMS.map((algorithm) => KEY_TYPES[algorithm].family))]
  .join(', ')
  .replace(/, (?!.*,)/, ' or ');

export function isKeyAlgorithm(name: string): name is KeyAlgorithm {
  return Object.hasOwn(KEY_TYPES, name);
}

/** The row of an algorithm, if Ichor supports it. */
export function keyTypeOf(algorithm: CertificateAlgorithm): KeyType | undefined {
  return isKeyAlgorithm(algorithm) ? KEY_TYPES[algorithm] : undefined;
}

/**
 * How a key that a cluster already has signs. Go also runs with RSA of any size and with P-224, so Ichor must use such
 * a key until it has replaced it.
 */
export function signerTypeOf(algorithm: CertificateAlgorithm): Pick<KeyType, 'x509' | 'serviceAccount'> | undefined {
  if (algorithm === 'other:secp224r1')
    return { x509: { ...KEY_TYPES['ecdsa-p256'].x509, namedCurve: 'P-224' }, serviceAccount: null };
  return /^other:rsa-\d/.test(algorithm) ? KEY_TYPES['rsa-4096'] : keyTypeOf(algorithm);
}

/**
 * The family of a certificate's key. Keys of one family make the same signatures, so each parameter set of ML-DSA is
 * its own, and so is an unsupported algorithm other than RSA.
 */
export function keyFamily({ algorithm }: { readonly algorithm: CertificateAlgorithm }): string {
  const family = algorithm.startsWith('other:rsa') ? 'RSA' : keyTypeOf(algorithm)?.family;
  return family === undefined || family === 'ML-DSA' ? algorithm : family;
}

/** The algorithm of a public or private key, as Ichor names it. */
export function algorithmOf(key: KeyObject): CertificateAlgorithm {
  const type = key.asymmetricKeyType ?? 'unknown';
  const details = key.asymmetricKeyDetails ?? {};
  const described: Readonly<Record<string, unknown>> = { ...details, type };
  const known = KEY_ALGORITHMS.find((algorithm) =>
    Object.entries(KEY_TYPES[algorithm].node).every(([name, value]) => described[name] === value),
  );
  if (known !== undefined) return known;
  return type === 'rsa' ? `other:rsa-${details.modulusLength ?? 0}` : `other:${details.namedCurve ?? type}`;
}

function ecdsa(
  bits: 256 | 384 | 521,
  { curve, hash, alg, leaf }: { curve: string; hash: Digest; alg: string; leaf: KeyAlgorithm },
): KeyType {
  return {
    family: 'ECDSA',
    node: { type: 'ec', namedCurve: curve },
    pem: { label: 'EC PRIVATE KEY', form: 'sec1' },
    leaf,
    x509: { name: 'ECDSA', namedCurve: `P-${bits}`, hash },
    signatures: {
      '1.2.840.10045.4.3.2': 'ECDSA with SHA-256',
      '1.2.840.10045.4.3.3': 'ECDSA with SHA-384',
      '1.2.840.10045.4.3.4': 'ECDSA with SHA-512',
    },
    tls: [`ecdsa_secp${bits}r1_sha${hash.slice(4)}`],
    jws: { alg, hash },
    serviceAccount: `ecdsa-p${bits}`,
    isTalosOnly: false,
  };
}

function rsa(modulusLength: number): KeyType {
  return {
    family: 'RSA',
    node: { type: 'rsa', modulusLength },
    pem: { label: 'RSA PRIVATE KEY', form: 'pkcs1' },
    leaf: 'rsa-4096',
    x509: { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-512' },
    signatures: {
      '1.2.840.113549.1.1.11': 'RSA with SHA-256',
      '1.2.840.113549.1.1.12': 'RSA with SHA-384',
      '1.2.840.113549.1.1.13': 'RSA with SHA-512',
    },
    tls: ['pss_rsae', 'pkcs1'].flatMap((padding) => [256, 384, 512].map((bits) => `rsa_${padding}_sha${bits}`)),
    jws: { alg: 'PS256', hash: 'SHA-256' },
    serviceAccount: 'rsa-4096',
    isTalosOnly: false,
  };
}

/** One OID names both the key and its signatures (RFC 9881). */
function mlDsa(parameters: 44 | 65 | 87, oid: string): KeyType {
  const name = `ML-DSA-${parameters}`;
  return {
    family: 'ML-DSA',
    node: { type: `ml-dsa-${parameters}` },
    pem: { label: 'PRIVATE KEY', form: 'pkcs8' },
    leaf: `ml-dsa-${parameters}`,
    x509: { name, hash: null },
    signatures: { [oid]: name },
    tls: [`mldsa${parameters}`],
    jws: { alg: name, hash: null },
    serviceAccount: null,
    isTalosOnly: true,
  };
}
