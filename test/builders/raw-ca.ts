import { createPublicKey, generateKeyPairSync, type KeyObject, randomBytes, sign } from 'node:crypto';
import { childrenOf, readDer, writeDer } from '../../pkg/pki/der.ts';
import { writePemBlock } from '../../pkg/pki/index.ts';

// Certificates that are written field by field, so that they can break any rule.

/** A CA as the text of two fields, which need not parse. */
export interface RawCa {
  readonly crt: string;
  readonly key: string;
}

export const hex = (digits: string): Buffer => Buffer.from(digits, 'hex');
export const sequence = (...parts: Uint8Array[]): Buffer => writeDer(0x30, ...parts);
export const text = (tag: number, value: string): Buffer => writeDer(tag, Buffer.from(value, 'latin1'));
export const partsOf = (der: Uint8Array): Uint8Array[] => childrenOf(readDer(der)[0]).map(({ whole }) => whole);

export function oid(dotted: string): Buffer {
  const [first = 0n, second = 0n, ...rest] = dotted.split('.').map(BigInt);
  const octets = [first * 40n + second, ...rest].flatMap((arc) => {
    const digits = [Number(arc & 127n)];
    for (let high = arc >> 7n; high > 0n; high >>= 7n) digits.unshift(Number(high & 127n) | 128);
    return digits;
  });
  return writeDer(0x06, Uint8Array.from(octets));
}

export function extension(id: string, value: Uint8Array, isCritical = false): Buffer {
  return sequence(oid(id), ...(isCritical ? [hex('0101ff')] : []), writeDer(0x04, value));
}

/** A name with one common name, given as DER. */
export function commonName(value: Uint8Array): Buffer {
  return sequence(writeDer(0x31, sequence(oid('2.5.4.3'), value)));
}

export function ecKey(namedCurve = 'P-256', paramEncoding: 'named' | 'explicit' = 'named'): KeyObject {
  return generateKeyPairSync('ec', { namedCurve, paramEncoding }).privateKey;
}

export function rsaKey(modulusLength: number, publicExponent = 65_537): KeyObject {
  return generateKeyPairSync('rsa', { modulusLength, publicExponent }).privateKey;
}

export function publicKeyInfo(key: KeyObject): Buffer {
  return createPublicKey(key).export({ type: 'spki', format: 'der' });
}

export const IS_CA: Buffer = extension('2.5.29.19', hex('30030101ff'), true);

/** The fields of a certificate as DER. The defaults give a P-256 root as `openssl req -x509` makes it. */
export interface RawFields {
  readonly key?: KeyObject;
  readonly signer?: KeyObject;
  /** Empty for version 1. */
  readonly version?: Uint8Array;
  readonly serial?: Uint8Array;
  readonly algorithm?: Uint8Array;
  readonly innerAlgorithm?: Uint8Array;
  readonly digest?: string;
  readonly subject?: Uint8Array;
  readonly issuer?: Uint8Array;
  readonly notBefore?: Uint8Array;
  readonly notAfter?: Uint8Array;
  readonly publicKeyInfo?: Uint8Array;
  readonly uniqueIds?: Uint8Array;
  /** Replaces the basic constraints and the subject key identifier. */
  readonly extensions?: readonly Uint8Array[];
  readonly extra?: readonly Uint8Array[];
  /** Changes the body before it is signed. */
  readonly edit?: (body: Buffer) => Buffer;
}

const ALGORITHMS: Readonly<Record<string, Buffer>> = {
  ec: sequence(oid('1.2.840.10045.4.3.2')),
  rsa: sequence(oid('1.2.840.113549.1.1.11'), hex('0500')),
  ed25519: sequence(oid('1.3.101.112')),
};

/** A CA that is valid from 2020 to 2099, with its key as PKCS #8. */
export function aRawCa(fields: RawFields = {}): RawCa {
  const { key = ecKey(), signer = key, edit = (body) => body } = fields;
  const { subject = commonName(text(0x0c, `CA ${randomBytes(4).toString('hex')}`)) } = fields;
  const { algorithm = ALGORITHMS[signer.asymmetricKeyType ?? ''] ?? sequence() } = fields;
  const usual = [IS_CA, extension('2.5.29.14', writeDer(0x04, randomBytes(20)))];
  const extensions = [...(fields.extensions ?? usual), ...(fields.extra ?? [])];
  const body = edit(
    sequence(
      fields.version ?? hex('a003020102'),
      fields.serial ?? writeDer(0x02, hex('41'), randomBytes(15)),
      fields.innerAlgorithm ?? algorithm,
      fields.issuer ?? subject,
      sequence(fields.notBefore ?? text(0x17, '200101000000Z'), fields.notAfter ?? text(0x18, '20990101000000Z')),
      subject,
      fields.publicKeyInfo ?? publicKeyInfo(key),
      fields.uniqueIds ?? hex(''),
      extensions.length === 0 ? hex('') : writeDer(0xa3, sequence(...extensions)),
    ),
  );
  const hasDigest = signer.asymmetricKeyType === 'ec' || signer.asymmetricKeyType === 'rsa';
  const signature = sign(hasDigest ? (fields.digest ?? 'sha256') : null, body, signer);
  return {
    crt: writePemBlock('CERTIFICATE', sequence(body, algorithm, writeDer(0x03, hex('00'), signature))),
    key: key.export({ type: 'pkcs8', format: 'pem' }).toString(),
  };
}
