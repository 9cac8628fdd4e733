/** The category of a PKI error. `invalid-pem` concerns the PEM encoding, and the others its content. */
export type PkiErrorKind = 'invalid-pem' | 'invalid-certificate' | 'invalid-key' | 'refused' | 'unsupported';

/** The location and cause of a {@link PkiError}. */
export interface PkiErrorDetails {
  /** The file or field that was being read, such as `secrets.yaml: certs.os.crt`. */
  readonly where?: string | undefined;
  /** The 1-based line of the error in the file or field that was being read. */
  readonly line?: number | undefined;
  readonly cause?: unknown;
}

/**
 * The error type of this package. Its message gives the location, what was found and what was expected, and never
 * contains key bytes.
 */
export class PkiError extends Error {
  override readonly name = 'PkiError';
  readonly kind: PkiErrorKind;
  readonly where: string | undefined;
  readonly line: number | undefined;

  constructor(kind: PkiErrorKind, message: string, details: PkiErrorDetails = {}) {
    const place = [details.where, details.line === undefined ? undefined : `line ${details.line}`]
      .filter((part) => part !== undefined)
      .join(', ');
    super(place === '' ? message : `${place}: ${message}`, details.cause === undefined ? {} : { cause: details.cause });
    this.kind = kind;
    this.where = details.where;
    this.line = details.line;
  }
}

/** Included in the error message when only a wrong clock can explain why a certificate's dates were refused. */
export const CLOCKS_DIFFER = 'the clocks of this host and the node differ';
