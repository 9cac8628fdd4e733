import { X509Certificate } from 'node:crypto';
import { decodeProtectedHeader } from 'jose';
import {
  type Certificate,
  type CertificateAndKey,
  certificateFromDer,
  isJwsOf,
  issueLeaf,
  type Jws,
  keyObjectOf,
  PkiError,
  signJws,
} from '../../../pkg/pki/index.ts';
import { EXTENDED_KEY_USAGES } from '../../../pkg/pki/x509-fields.ts';
import { OperationError } from '../error.ts';

/** The contents of the two report files. Each carries its own signature. */
export interface ReportFiles {
  readonly json: string;
  readonly html: string;
}

export interface VerifiedReport {
  readonly caFingerprint: string;
  readonly signedAt: string;
}

const HTML_MARK = '<!-- JWS ';

/**
 * Signs both files with a key that is discarded afterwards. Its certificate is for document signing only (RFC 9336),
 * so no TLS peer accepts it.
 */
export async function signReport(
  { report, page }: { readonly report: object; readonly page: string },
  ca: CertificateAndKey,
  now: number,
): Promise<ReportFiles> {
  const validityMs = ca.certificate.notAfter - now;
  const signer = await issueLeaf(ca, { subject: { cn: 'ichor-report' }, usages: ['document'], now, validityMs });
  const x5c = [signer, ca].map(({ certificate }) => Buffer.from(certificate.der).toString('base64'));
  const key = keyObjectOf(signer.key);
  const sign = (text: string, cty: string): string => fileOf(signJws(Buffer.from(text), { cty, x5c }, key));
  return { json: sign(JSON.stringify(report), 'json'), html: sign(page, 'text/html') };
}

/**
 * Formats a signed report as a file. JSON is a flattened JWS with a readable copy of its payload. HTML is the payload,
 * then a detached JWS in a comment.
 */
function fileOf(jws: Jws): string {
  const text = Buffer.from(jws.payload, 'base64url').toString();
  // The last character of base64 has spare bits, so several spellings decode to one signature. Only this one is valid.
  const signature = Buffer.from(jws.signature, 'base64url').toString('base64url');
  if (decodeProtectedHeader(jws).cty === 'text/html') return `${text}${HTML_MARK}${jws.protected}..${signature} -->\n`;
  return `${JSON.stringify({ report: JSON.parse(text), protected: jws.protected, payload: jws.payload, signature }, null, 2)}\n`;
}

function jwsOf(file: Buffer): Jws {
  if (file.toString('utf8', 0, 1) === '{') return JSON.parse(file.toString()) as Jws;
  const mark = file.lastIndexOf(HTML_MARK);
  const [, header = '', signature = ''] =
    /^([\w-]+)\.\.([\w-]+)/.exec(file.toString('utf8', mark + HTML_MARK.length)) ?? [];
  return { protected: header, payload: file.toString('base64url', 0, mark), signature };
}

function parse(file: Buffer): { jws: Jws; signer: X509Certificate; ca: Certificate } {
  try {
    const jws = jwsOf(file);
    const [signer = '', ca = ''] = decodeProtectedHeader(jws).x5c ?? [];
    return {
      jws,
      signer: new X509Certificate(Buffer.from(signer, 'base64')),
      ca: certificateFromDer(Buffer.from(ca, 'base64')),
    };
  } catch (error) {
    if (error instanceof PkiError && error.kind === 'unsupported') throw error;
    // Discard the parser's message: it would quote the file, which may be a key given by mistake.
    throw invalid('the file has no readable signature');
  }
}

/**
 * Checks a report file offline against the SHA-256 fingerprints of trusted CAs. Expiry is ignored, because reports are
 * kept for longer than CAs. Errors: `refused` if any byte changed or no trusted CA issued the signing certificate.
 */
export async function verifyReport(file: Buffer, trusted: readonly string[]): Promise<VerifiedReport> {
  const { jws, signer, ca } = parse(file);
  if (!isIntact(file, jws, signer)) throw invalid('the file was changed after it was signed');
  // Require the document-signing usage, or anyone with a client certificate from this CA could sign a report.
  if (!signer.keyUsage?.includes(EXTENDED_KEY_USAGES.document))
    throw invalid('its certificate is not for document signing');
  if (!signer.verify(new X509Certificate(ca.der).publicKey))
    throw invalid('its certificate was not issued by the CA that it names');
  if (!trusted.includes(ca.fingerprint)) {
    throw invalid(
      `it was signed under an untrusted CA (SHA-256 ${ca.fingerprint})`,
      'If the CA has been rotated since, name the earlier CA with --ca-file or --ca-fingerprint.',
    );
  }
  return { caFingerprint: ca.fingerprint, signedAt: signer.validFromDate.toISOString() };
}

function isIntact(file: Buffer, jws: Jws, signer: X509Certificate): boolean {
  try {
    return isJwsOf(jws, signer.publicKey) && file.equals(Buffer.from(fileOf(jws)));
  } catch {
    return false;
  }
}

function invalid(
  why: string,
  advice = 'Use the file exactly as Ichor wrote it, without reformatting.',
): OperationError {
  return new OperationError('refused', `the report is not valid: ${why}`, advice);
}
