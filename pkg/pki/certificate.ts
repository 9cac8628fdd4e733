import { hash, X509Certificate } from 'node:crypto';
import { PkiError } from './errors.ts';
import { algorithmOf, type CertificateAlgorithm } from './key-types.ts';
import { mlDsaIn, requireMlDsa } from './ml-dsa.ts';
import { type PemBlock, scanPem, writePemBlock } from './pem.ts';
import { remembered } from './remember.ts';
import type { PrivateKeyPem } from './secret.ts';
import { readX509 } from './x509-fields.ts';

export { algorithmOf, type CertificateAlgorithm, type KeyAlgorithm } from './key-types.ts';

/** A SHA-256 digest in lower-case hexadecimal. */
export type Fingerprint = string & { readonly __brand: 'Fingerprint' };

/** The first 16 digits, which is how messages and tables show a fingerprint. */
export function shortFingerprint(fingerprint: string): string {
  return fingerprint.slice(0, 16);
}

/** A parsed X.509 certificate, as plain data. */
export interface Certificate {
  /** One block, as it was written, with LF line ends, ending in a newline. */
  readonly pem: string;
  readonly der: Uint8Array;
  /** SHA-256 of `der`. */
  readonly fingerprint: Fingerprint;
  /** SHA-256 of the SubjectPublicKeyInfo: the same for two certificates of one key. */
  readonly publicKeyFingerprint: Fingerprint;
  /** Such as `O=talos` or `O=system:masters, CN=admin`; empty for Talos's aggregator CA. */
  readonly subject: string;
  readonly issuer: string;
  /** Lower-case hexadecimal, two digits an octet, no sign octet. */
  readonly serial: string;
  /** Milliseconds since the epoch. */
  readonly notBefore: number;
  /** Milliseconds since the epoch. */
  readonly notAfter: number;
  /** Whether the basic constraints say CA. */
  readonly isCa: boolean;
  readonly algorithm: CertificateAlgorithm;
}

/** A certificate with the private key that belongs to it. */
export interface CertificateAndKey {
  readonly certificate: Certificate;
  readonly key: PrivateKeyPem;
  /** The further certificates that a client presents, as the user's file lists them. */
  readonly intermediates?: readonly Certificate[];
}

/**
 * A problem in a certificate bundle: invalid PEM (`broken`), a block with another label (`foreign`), a block that is
 * not a certificate (`unreadable`), a `duplicate`, or no certificate at all (`empty`). `line` is 1-based.
 */
export interface BundleProblem {
  readonly kind: 'broken' | 'foreign' | 'unreadable' | 'duplicate' | 'empty';
  readonly line: number;
  readonly message: string;
}

/** What a bundle holds, and what is wrong with it. */
export interface BundleScan {
  /** Every readable certificate, in order, duplicates included. */
  readonly certificates: readonly Certificate[];
  /** In the order of their lines. */
  readonly problems: readonly BundleProblem[];
}

/**
 * Reads exactly one certificate.
 *
 * @param where the file or field, for the error.
 * @throws {PkiError} `invalid-pem` or `invalid-certificate`.
 */
export function parseCertificate(pem: string, where?: string): Certificate {
  const certificates = parseCertificates(pem, where);
  const [first, second] = certificates;
  if (first === undefined || second !== undefined) {
    throw new PkiError('invalid-certificate', `expected exactly one certificate, found ${certificates.length}`, {
      where,
    });
  }
  return first;
}

/**
 * Reads a bundle of one or more certificates strictly: order kept; a duplicate, a
 * block of another kind, garbage and an empty text are refused.
 *
 * @param where the file or field, for the error.
 * @throws {PkiError} `invalid-pem` or `invalid-certificate`, naming every problem with its line.
 */
export function parseCertificates(pem: string, where?: string): Certificate[] {
  const { certificates, problems } = scanCertificates(pem);
  const first = problems[0];
  if (first) {
    const rest = problems.slice(1).map((problem) => `; line ${problem.line}: ${problem.message}`);
    const kind = first.kind === 'broken' ? 'invalid-pem' : 'invalid-certificate';
    throw new PkiError(kind, first.message + rest.join(''), { where, line: first.line });
  }
  return [...certificates];
}

/**
 * Reads the valid certificates of a bundle and lists its problems, to show what a running node trusts. Go silently
 * drops broken blocks, so a bundle with `broken` or `unreadable` problems trusts fewer CAs than it seems to.
 */
export function scanCertificates(pem: string): BundleScan {
  // The cache outlives the caller, so text that contains a private key is never cached.
  return pem.includes('PRIVATE KEY') ? scanBundle(pem) : scanned(pem);
}

const scanned = remembered(scanBundle);

function scanBundle(pem: string): BundleScan {
  const scan = scanPem(pem);
  const problems: BundleProblem[] = scan.problems.map((problem) => ({ kind: 'broken', ...problem }));
  const certificates: Certificate[] = [];
  const lines = new Map<Fingerprint, number>();
  for (const block of scan.blocks) {
    const read = readBlock(block);
    if ('message' in read) {
      problems.push(read);
      continue;
    }
    const earlier = lines.get(read.fingerprint);
    if (earlier !== undefined) {
      const message = `certificate ${read.fingerprint} is a duplicate of the one at line ${earlier}`;
      problems.push({ kind: 'duplicate', line: block.line, message });
    } else {
      lines.set(read.fingerprint, block.line);
    }
    certificates.push(read);
  }
  if (certificates.length === 0 && problems.length === 0) {
    problems.push({ kind: 'empty', line: 1, message: 'expected at least one certificate, found none' });
  }
  return { certificates, problems: problems.sort((a, b) => a.line - b.line) };
}

/** The certificates that the holder of a key presents, its own first. */
export function chainOf({ certificate, intermediates = [] }: CertificateAndKey): Certificate[] {
  return [certificate, ...intermediates];
}

/** Writes a bundle in the given order, each block as it was read, a newline after every block. */
export function writeCertificates(certificates: readonly Certificate[]): string {
  return certificates.map((certificate) => certificate.pem).join('');
}

/**
 * Parses one certificate from DER.
 *
 * @param pem its original PEM text, if there is one. Otherwise the PEM is generated.
 * @throws {PkiError} `invalid-certificate`.
 */
export function certificateFromDer(der: Uint8Array, pem = writePemBlock('CERTIFICATE', der)): Certificate {
  const { x509, fields, publicKey } = decode(der);
  return {
    pem,
    der,
    fingerprint: sha256(der),
    publicKeyFingerprint: sha256(fields.publicKeyInfo),
    subject: oneLine(x509.subject),
    issuer: oneLine(x509.issuer),
    serial: x509.serialNumber.toLowerCase(),
    notBefore: x509.validFromDate.getTime(),
    notAfter: x509.validToDate.getTime(),
    isCa: fields.basicConstraints?.isCa ?? false,
    algorithm: algorithmOf(publicKey),
  };
}

/** SHA-256 of `bytes` as a {@link Fingerprint}. */
export function sha256(bytes: Uint8Array): Fingerprint {
  return hash('sha256', bytes, 'hex') as Fingerprint;
}

function decode(der: Uint8Array) {
  try {
    // Node interprets the fields. `readX509` also requires strict DER without trailing bytes, as Go does.
    const fields = readX509(der);
    const mlDsa = mlDsaIn(fields.publicKeyInfo);
    if (mlDsa !== undefined) requireMlDsa(mlDsa);
    const x509 = new X509Certificate(der);
    return { x509, fields, publicKey: x509.publicKey };
  } catch (cause) {
    if (cause instanceof PkiError) throw cause;
    throw new PkiError('invalid-certificate', `not an X.509 certificate: ${(cause as Error).message}`, {
      cause,
    });
  }
}

function readBlock(block: PemBlock): Certificate | BundleProblem {
  if (block.label !== 'CERTIFICATE') {
    return { kind: 'foreign', line: block.line, message: `expected a CERTIFICATE block, found ${block.label}` };
  }
  try {
    return certificateFromDer(block.bytes, block.text);
  } catch (cause) {
    return { kind: 'unreadable', line: block.line, message: (cause as Error).message };
  }
}

/** Joins an X.509 name into one line. Node.js gives one attribute per line, and `undefined` for an empty name. */
function oneLine(name: string | undefined): string {
  return (name ?? '').split('\n').join(', ');
}
