import { X509Certificate } from 'node:crypto';
import { DEFAULT_CIPHERS, type SecureContextOptions } from 'node:tls';
import type { Certificate } from './certificate.ts';
import { childrenOf, readDer, writeDer } from './der.ts';
import { KEY_TYPES } from './key-types.ts';
import { fieldsOf, mayIssue } from './lint.ts';
import { hasMlDsa } from './ml-dsa.ts';
import { writePemBlock } from './pem.ts';
import { EXTENDED_KEY_USAGES, EXTENSIONS, type ExtensionField, NAME_CONSTRAINTS } from './x509-fields.ts';

/**
 * The options that make Node's TLS trust these CAs as Go's does.
 *
 * @param own the certificates that this side presents.
 */
export function trusting(
  trust: readonly Certificate[],
  own: readonly Certificate[] = [],
): Pick<SecureContextOptions, 'ca' | 'allowPartialTrustChain' | 'ciphers'> {
  // Go takes RSA keys from 1024 bits. OpenSSL is lowered to that only for a cluster that already depends on one.
  const isWeak = [...trust, ...own].some(({ algorithm }) => Number(/rsa-(\d+)$/.exec(algorithm)?.[1]) < 2048);
  return {
    ca: trust.map(anchorOf),
    // Go accepts an intermediate CA as a trust anchor.
    allowPartialTrustChain: true,
    ...(isWeak && { ciphers: `${DEFAULT_CIPHERS}:@SECLEVEL=1` }),
  };
}

/**
 * The option that lets Node's TLS use every key type of the Talos API. Its default leaves out ML-DSA-44, and it would
 * silently withhold a client certificate with such a key.
 */
export function everyKeyType(): Pick<SecureContextOptions, 'sigalgs'> {
  const schemes = new Set(Object.values(KEY_TYPES).flatMap(({ tls }) => tls));
  return hasMlDsa() ? { sigalgs: [...schemes].join(':') } : {};
}

/** The DER of `[0] version 3`, and of the extension `basicConstraints: CA:TRUE`. */
const VERSION_3 = Buffer.from('a003020102', 'hex');
const IS_CA = Buffer.from('300c0603551d13040530030101ff', 'hex');
/** The DER of OpenSSL's trust settings `serverAuth` and `clientAuth`. */
const TRUSTED_FOR_TLS = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex');

const anchors = new WeakMap<Certificate, string>();

function anchorOf(certificate: Certificate): string {
  return anchors.getOrInsertComputed(certificate, () => writeAnchor(certificate));
}

/**
 * OpenSSL does not count "any extended key usage" as a usage, so such an anchor gets its uses as trust settings. They
 * follow the certificate and leave it unchanged, so a server whose own certificate is the anchor still matches it.
 */
function writeAnchor(certificate: Certificate): string {
  const copy = isOnlyGoCa(certificate) ? plainCopy(certificate) : undefined;
  if (fieldsOf(certificate).extendedKeyUsages?.includes(EXTENDED_KEY_USAGES.any))
    return writePemBlock('TRUSTED CERTIFICATE', Buffer.concat([copy ?? certificate.der, TRUSTED_FOR_TLS]));
  return copy === undefined ? certificate.pem : writePemBlock('CERTIFICATE', copy);
}

/**
 * Whether Go takes this certificate as a CA where OpenSSL may not: it is from before X.509 version 3, or has a
 * malformed extension that Go skips.
 */
function isOnlyGoCa(certificate: Certificate): boolean {
  return mayIssue(certificate) && !new X509Certificate(certificate.der).ca;
}

/**
 * The certificate in version 3, with only the extensions that identify it or limit it in Go. That voids its signature,
 * which nobody checks on a trust anchor.
 */
function plainCopy(certificate: Certificate): Uint8Array {
  const [body, ...signature] = childrenOf(readDer(certificate.der)[0]);
  const parts = childrenOf(body);
  const { extensions } = fieldsOf(certificate);
  const limits: readonly string[] = [EXTENSIONS.subjectKeyId, EXTENSIONS.basicConstraints, NAME_CONSTRAINTS];
  const isKept = ({ oid, critical }: ExtensionField): boolean =>
    oid === EXTENSIONS.extendedKeyUsage || critical || limits.includes(oid);
  const written = parts.filter(({ tag }) => tag === 0xa3).flatMap((list) => childrenOf(childrenOf(list)[0]));
  const kept = extensions.flatMap((extension, index) => (isKept(extension) ? (written[index]?.whole ?? []) : []));
  const copy = writeDer(
    0x30,
    VERSION_3,
    ...parts.filter(({ tag }) => tag !== 0xa0 && tag !== 0xa3).map(({ whole }) => whole),
    writeDer(0xa3, writeDer(0x30, ...(certificate.isCa ? kept : [IS_CA]))),
  );
  return writeDer(0x30, copy, ...signature.map(({ whole }) => whole));
}
