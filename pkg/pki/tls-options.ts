import { DEFAULT_CIPHERS, type SecureContextOptions } from 'node:tls';
import type { Certificate } from './certificate.ts';
import { childrenOf, readDer, writeDer } from './der.ts';
import { fieldsOf, isIntermediate } from './lint.ts';
import { writePemBlock } from './pem.ts';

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

/** The DER of `[0] version 3`, and of `[3]` with the one extension `basicConstraints: CA:TRUE`. */
const VERSION_3 = Buffer.from('a003020102', 'hex');
const IS_CA = Buffer.from('a310300e300c0603551d13040530030101ff', 'hex');

/**
 * Go takes any trusted certificate from before X.509 version 3 as a CA, and OpenSSL only a root of version 1. So OpenSSL
 * gets the others with basic constraints added. That voids their signature, which nobody checks on a trust anchor.
 */
function anchorOf(certificate: Certificate): string {
  const { version } = fieldsOf(certificate);
  if (version >= 3 || (version === 1 && !isIntermediate(certificate))) return certificate.pem;
  const [body, ...signature] = childrenOf(readDer(certificate.der)[0]);
  const fields = childrenOf(body).filter(({ tag }) => tag !== 0xa0 && tag !== 0xa3);
  const upgraded = writeDer(0x30, VERSION_3, ...fields.map(({ whole }) => whole), IS_CA);
  return writePemBlock('CERTIFICATE', writeDer(0x30, upgraded, ...signature.map(({ whole }) => whole)));
}
