import { type BundleScan, type Certificate, parseCertificates, scanCertificates } from './certificate.ts';
import { PkiError } from './errors.ts';
import { withDerivedPoint } from './go-key.ts';
import { createKeyCache } from './key-cache.ts';
import { KEY_TYPES, type KeyForm } from './key-types.ts';
import { scanPem, writePemBlock } from './pem.ts';
import { formOf, keyFingerprint, keyFits, keyObjectOf, parsePrivateKey, writePrivateKey } from './private-key.ts';
import type { PrivateKeyPem, Secret } from './secret.ts';

// Reads what a cluster or its clients may already run with. These readers skip what Go skips, and give the rest to the
// strict parsers. If Go would find nothing, the strict parser says why.

interface Block {
  readonly label: string;
  readonly bytes: Uint8Array;
  /** The block in a form that the strict parsers read. */
  readonly text: string;
  readonly hasHeaders?: boolean;
}

const BLOCK =
  /^-----BEGIN ([^\r\n]*?)-----[ \t\r]*\n((?:[^\n:]*:.*\r?\n){0,16})([A-Za-z0-9+/= \t\r\n]*\n)-----END \1-----[ \t\r]*$/gm;

/** The blocks that Go's `encoding/pem` finds. It also takes headers and white space in a block, and any text outside. */
function blocksOf(text: string): readonly Block[] {
  const { blocks, problems } = scanPem(text);
  if (problems.length === 0) return blocks;
  return [...text.matchAll(BLOCK)].flatMap(([, label = '', headers = '', body = '']) => {
    const base64 = body.replaceAll(/\s/g, '');
    if (base64.length % 4 !== 0 || !/^[^=]+={0,2}$/.test(base64) || headers.includes('ENCRYPTED')) return [];
    const bytes = Buffer.from(base64, 'base64');
    return { label, bytes, text: writePemBlock(label, bytes), hasHeaders: headers !== '' };
  });
}

/**
 * The certificates that Go finds in a text, in order, duplicates included. It lists problems only if there are none, or
 * if Go would silently drop one that was meant to be there.
 */
export function scanCertificatesInUse(text: string): BundleScan {
  const strict = scanCertificates(text);
  if (strict.problems.length === 0) return strict;
  const blocks = blocksOf(text).filter(({ label, hasHeaders }) => label === 'CERTIFICATE' && !hasHeaders);
  const { certificates } = scanCertificates(blocks.map((block) => block.text).join(''));
  const isWhole = ['BEGIN', 'END'].every(
    (mark) => text.split(`${mark} CERTIFICATE-`).length - 1 <= certificates.length,
  );
  const problems = strict.problems.filter(({ kind }) => kind !== 'duplicate');
  return { certificates, problems: isWhole && certificates.length > 0 ? [] : problems };
}

/**
 * The distinct certificates that Go finds in a text, in order.
 *
 * @param where the file or field, for the error.
 * @throws {PkiError} as `parseCertificates`, if there is none.
 */
export function certificatesInUse(text: string, where?: string): Certificate[] {
  const { certificates } = scanCertificatesInUse(text);
  if (certificates.length === 0) return parseCertificates(text, where);
  return distinctCertificates(certificates);
}

/** The certificates without repeats, in the order of their first appearance. */
export function distinctCertificates(certificates: readonly Certificate[]): Certificate[] {
  return [...new Map(certificates.map((each) => [each.fingerprint, each])).values()];
}

/**
 * Reads the key of a CA, or the service-account key, as Talos does: from the first block, in the form of its label.
 *
 * @param certificate the certificate that the key should match, if there is one.
 * @throws {PkiError} as `parsePrivateKey`.
 */
export function keyInUse(pem: string | Secret, where?: string, certificate?: Certificate): PrivateKeyPem {
  const key = firstKey(pem, where);
  if (certificate === undefined) return asGoSeesIt(key);
  if (keyFits(certificate, key)) return key;
  const derived = asGoSeesIt(key);
  return keyFits(certificate, derived) ? derived : key;
}

/** The key of {@link keyInUse}, with the public key that is stored in it. */
export function firstKey(pem: string | Secret, where?: string): PrivateKeyPem {
  const text = typeof pem === 'string' ? pem : pem.expose();
  const [first] = blocksOf(text);
  if (first?.label === 'EC PARAMETERS') {
    const message = 'Talos reads only the first PEM block, which is EC PARAMETERS: remove that block';
    throw new PkiError('invalid-key', message, { where });
  }
  const der = first && firstValue(first.bytes);
  const isPadded = first !== undefined && der !== undefined && der.length < first.bytes.length;
  return parsePrivateKey(isPadded ? writePemBlock(first.label, der) : (first?.text ?? text), where);
}

/** The same key, unless it stores another form of its public key than the one that Go computes. */
export function asGoSeesIt(key: PrivateKeyPem): PrivateKeyPem {
  const derived = (): PrivateKeyPem => {
    const object = keyObjectOf(key);
    return object.asymmetricKeyType === 'ec' ? writePrivateKey(withDerivedPoint(object)) : key;
  };
  return isOrdinary(key.expose(), () => keyFingerprint(derived()) === keyFingerprint(key)) ? key : derived();
}

const isOrdinary = createKeyCache<boolean>();

/**
 * Reads the key of a client as Go's `tls.X509KeyPair` does: from the first block whose label ends in `PRIVATE KEY`, in
 * any form.
 *
 * @throws {PkiError} as `parsePrivateKey`.
 */
export function clientKeyInUse(pem: string | Secret, where?: string): PrivateKeyPem {
  const text = typeof pem === 'string' ? pem : pem.expose();
  const block = blocksOf(text).find(({ label }) => /(^| )PRIVATE KEY$/.test(label));
  try {
    return keyInUse(block?.text ?? text, where);
  } catch (error) {
    const label = block && labelOfForm(block.bytes);
    if (block === undefined || label === undefined || block.label === 'ENCRYPTED PRIVATE KEY') throw error;
    return keyInUse(writePemBlock(label, block.bytes), where);
  }
}

/**
 * Checks that a client's chain starts with the certificate of its key, as Go's `tls.X509KeyPair` does.
 *
 * @throws {PkiError} `invalid-key` if it does not.
 */
export function checkChainOrder(chain: readonly Certificate[], key: PrivateKeyPem, where: string): void {
  const [first, second] = chain;
  if (first === undefined || second === undefined || keyFits(first, key)) return;
  const message = "the first certificate does not match the key: put the client's own certificate before its issuers";
  throw new PkiError('invalid-key', message, { where });
}

function labelOfForm(bytes: Uint8Array): string | undefined {
  let form: KeyForm | undefined;
  try {
    form = formOf(bytes);
  } catch {
    return undefined;
  }
  return form === 'pkcs8' ? 'PRIVATE KEY' : Object.values(KEY_TYPES).find(({ pem }) => pem.form === form)?.pem.label;
}

/** The DER value at the start of `bytes`, since Go ignores what follows most keys. */
function firstValue(bytes: Uint8Array): Uint8Array {
  const [, first = 0] = bytes;
  const octets = first < 0x80 ? 0 : first & 0x7f;
  const length = octets === 0 ? first : bytes.subarray(2, 2 + octets).reduce((sum, octet) => sum * 256 + octet, 0);
  return bytes.subarray(0, 2 + octets + length);
}
