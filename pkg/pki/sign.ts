import { createPublicKey, getRandomValues, type KeyObject, sign } from 'node:crypto';
import { type Certificate, certificateFromDer } from './certificate.ts';
import { PkiError } from './errors.ts';
import { algorithmOf, type Digest, KEY_FAMILIES, type KeyType, signerTypeOf } from './key-types.ts';
import { EXTENDED_KEY_USAGES, KEY_USAGES, type KeyUsageName } from './x509-fields.ts';

/** The attributes of a Name that Talos's certificates carry; each list is one RDN, as Go writes it. */
export interface NameParts {
  readonly o?: readonly string[] | undefined;
  readonly cn?: string | undefined;
}

/** Everything in a certificate but its keys. A Name given as bytes is its whole DER. */
export interface CertificateTemplate {
  readonly subject: NameParts;
  readonly issuer: NameParts | Uint8Array;
  readonly serial: Uint8Array;
  /** Milliseconds since the epoch; X.509 holds whole seconds. */
  readonly notBefore: number;
  readonly notAfter: number;
  readonly keyUsages: readonly KeyUsageName[];
  readonly extendedKeyUsages: readonly ('server' | 'client' | 'document')[];
  readonly isCa: boolean;
  readonly subjectKeyId?: Uint8Array | undefined;
  readonly authorityKeyId?: Uint8Array | undefined;
  readonly dns?: readonly string[] | undefined;
  readonly ips?: readonly string[] | undefined;
}

/** The keys of a certificate's subject and of its issuer. */
export interface SigningKeys {
  /** The subject's private (or public) key; only its public half is written. */
  readonly subject: KeyObject;
  readonly issuer: KeyObject;
  /** Replaces the digest of an ECDSA issuer's curve. */
  readonly digest?: Digest;
}

/**
 * Writes and signs a certificate, extensions in the order of Go's writer.
 *
 * @throws {PkiError} `unsupported` for a signing key of an algorithm that Ichor does not use.
 */
export async function signCertificate(template: CertificateTemplate, keys: SigningKeys): Promise<Certificate> {
  const algorithm = signingAlgorithm(keys);
  const x509 = await loadX509();
  x509.AsnEcSignatureFormatter.namedCurveSize.set('P-224', 28);
  // The library signs through WebCrypto, where Node.js prints a warning for ML-DSA. So it gets a signer of our own.
  const subtle = {
    sign: async (_algorithm: unknown, key: KeyObject, data: ArrayBuffer): Promise<Uint8Array> =>
      sign(algorithm.hash, new Uint8Array(data), { key, dsaEncoding: 'ieee-p1363' }),
  };
  const signed = await x509.X509CertificateGenerator.create(
    {
      subject: nameOf(x509, template.subject),
      issuer: nameOf(x509, template.issuer),
      serialNumber: hex(template.serial),
      notBefore: wholeSeconds(template.notBefore),
      notAfter: wholeSeconds(template.notAfter),
      publicKey: publicKeyInfo(keys.subject),
      signingKey: keys.issuer as never,
      signingAlgorithm: algorithm,
      extensions: extensionsOf(x509, template),
    },
    { subtle, getRandomValues } as never,
  );
  return certificateFromDer(new Uint8Array(signed.rawData));
}

type X509 = typeof import('@peculiar/x509');

/** Loads @peculiar/x509 on first use. It takes as long to load as everything else, and most commands sign nothing. */
export async function loadX509(): Promise<X509> {
  await import('reflect-metadata');
  return import('@peculiar/x509');
}

function extensionsOf(x509: X509, template: CertificateTemplate) {
  const usageBits = template.keyUsages.reduce((bits, usage) => bits | (1 << KEY_USAGES.indexOf(usage)), 0);
  const names = [
    ...(template.dns ?? []).map((value) => ({ type: 'dns' as const, value })),
    ...(template.ips ?? []).map((value) => ({ type: 'ip' as const, value })),
  ];
  const extended = template.extendedKeyUsages.map((usage) => EXTENDED_KEY_USAGES[usage]);
  const { subjectKeyId, authorityKeyId } = template;
  const hasSubject = template.subject.cn !== undefined || (template.subject.o ?? []).length > 0;
  return [
    new x509.KeyUsagesExtension(usageBits, true),
    new x509.ExtendedKeyUsageExtension(extended, false),
    ...(template.isCa ? [new x509.BasicConstraintsExtension(true, undefined, true)] : []),
    ...(subjectKeyId ? [new x509.SubjectKeyIdentifierExtension(hex(subjectKeyId), false)] : []),
    ...(authorityKeyId ? [new x509.AuthorityKeyIdentifierExtension(hex(authorityKeyId), false)] : []),
    ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names, !hasSubject)] : []),
  ];
}

function nameOf(x509: X509, name: NameParts | Uint8Array) {
  // The issuer must repeat the CA's subject byte by byte: Go compares bytes, not characters.
  if (name instanceof Uint8Array) return new x509.Name(name);
  const rdns: Record<string, string[]>[] = [];
  if (name.o !== undefined && name.o.length > 0) rdns.push({ O: inDerOrder(name.o) });
  if (name.cn !== undefined) rdns.push({ CN: [name.cn] });
  return new x509.Name(rdns);
}

// Sorts values by their encoding (tag, length, content), as DER requires for a SET OF. @peculiar/x509 does not sort.
function inDerOrder(values: readonly string[]): string[] {
  const encoded = (value: string) => {
    const bytes = Buffer.from(value);
    const tag = /^[A-Za-z0-9 '()+,\-./:=?]*$/.test(value) ? 0x13 : 0x0c;
    return Buffer.concat([Buffer.from([bytes.length >> 8, bytes.length & 0xff, tag]), bytes]);
  };
  return [...values].sort((a, b) => Buffer.compare(encoded(a), encoded(b)));
}

function signingAlgorithm({ issuer, digest }: SigningKeys): KeyType['x509'] {
  const algorithm = algorithmOf(issuer);
  const type = signerTypeOf(algorithm);
  if (type === undefined) {
    throw new PkiError('unsupported', `a CA with an ${algorithm} key cannot sign: use ${KEY_FAMILIES}`);
  }
  return type.x509.name === 'ECDSA' && digest !== undefined ? { ...type.x509, hash: digest } : type.x509;
}

function publicKeyInfo(key: KeyObject): Uint8Array<ArrayBuffer> {
  const publicKey = key.type === 'private' ? createPublicKey(key) : key;
  return new Uint8Array(publicKey.export({ type: 'spki', format: 'der' }));
}

function wholeSeconds(ms: number): Date {
  return new Date(Math.floor(ms / 1000) * 1000);
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}
