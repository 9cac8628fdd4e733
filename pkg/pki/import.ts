import { type Certificate, type CertificateAndKey, certificateFromDer, parseCertificate } from './certificate.ts';
import { PkiError } from './errors.ts';
import { type LintCaOptions, lintCa } from './lint.ts';
import { readPkcs12 } from './pkcs12.ts';
import { keyFingerprint, parsePrivateKey } from './private-key.ts';
import { confirmRsa } from './rsa-second-reader.ts';
import type { Secret } from './secret.ts';

/** The files of a user-supplied CA. */
export type CaSource =
  | { readonly kind: 'pem'; readonly certificate: string; readonly key: string | Secret }
  | { readonly kind: 'pkcs12'; readonly bytes: Uint8Array; readonly passphrase: Secret };

/** Options for validating an imported CA. */
export interface ImportCaOptions extends Omit<LintCaOptions, 'name'> {
  /** The file or field, for messages. */
  readonly where: string;
}

/**
 * Imports a user-supplied CA and validates it with the same rules as a generated one.
 *
 * A PEM key keeps its bytes and label. A key from PKCS#12 is written with the label that Talos uses.
 *
 * @throws {PkiError} `invalid-pem`, `invalid-certificate`, `invalid-key`, `invalid-pkcs12`; `refused` with every
 *   problem of `lintCa`.
 */
export async function importCa(source: CaSource, options: ImportCaOptions): Promise<CertificateAndKey> {
  const { where } = options;
  const ca = source.kind === 'pem' ? readPem(source, where) : await readStore(source, where);
  const problems = lintCa(ca, { ...options, name: 'the imported CA' });
  if (problems.length > 0) {
    throw new PkiError('refused', problems.map((problem) => problem.message).join('; '), { where });
  }
  await confirmRsa(ca, where);
  return ca;
}

function readPem(source: CaSource & { kind: 'pem' }, where: string): CertificateAndKey {
  return {
    certificate: parseCertificate(source.certificate, `${where} (certificate)`),
    key: parsePrivateKey(source.key, `${where} (key)`),
  };
}

async function readStore(source: CaSource & { kind: 'pkcs12' }, where: string): Promise<CertificateAndKey> {
  const { certificates, keys } = await readPkcs12(source.bytes, { passphrase: source.passphrase, where });
  const [key, second] = keys;
  if (key === undefined || second !== undefined) {
    throw new PkiError('invalid-pkcs12', `expected exactly one private key, found ${keys.length}`, { where });
  }
  const owner = keyFingerprint(key);
  const read: Certificate[] = certificates.map((der) => certificateFromDer(der));
  const certificate = read.find((candidate) => candidate.publicKeyFingerprint === owner);
  if (certificate === undefined) {
    throw new PkiError('invalid-pkcs12', `none of the ${read.length} certificates belongs to the private key`, {
      where,
    });
  }
  return { certificate, key };
}
