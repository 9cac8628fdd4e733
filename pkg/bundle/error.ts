/** The category of a problem with a bundle or a record. Callers can branch on it. */
export type BundleErrorKind =
  /** The file or a field that it needs is not there. */
  | 'missing'
  /** The text does not follow the format. */
  | 'malformed'
  /** The file's encryption cannot be handled here, or the file must not be encrypted. */
  | 'encrypted'
  /** Encrypted with a passphrase, and none was given. */
  | 'passphrase'
  /** Encrypted for an age identity, and none was given. */
  | 'identity'
  /** The file is encrypted, and the given credentials do not decrypt it. */
  | 'wrong-key'
  /** A key was masked (`******`) or is a reference for another tool to fill in. */
  | 'redacted'
  /** Two parts do not belong together: a key and its certificate, a record and its bundle. */
  | 'mismatch'
  /** The file uses a newer version of the format than this release can read. */
  | 'newer-version'
  /** A new secret equals the one that it should replace. */
  | 'unchanged'
  /** A recipient to encrypt for is not a valid age recipient. */
  | 'recipient'
  /** The input is understood, but Ichor does not support it. */
  | 'unsupported';

/** A location in a file. */
export interface Place {
  /** The file, or a name that a person recognises. */
  readonly path: string;
  /** The line number, starting at 1. */
  readonly line?: number | undefined;
  /** The field's path, with the names that the file uses, such as `certs.k8s.key`. */
  readonly field?: string | undefined;
}

/** An error in a bundle or a record. The message names the file, line and field, and never contains a secret. */
export class BundleError extends Error {
  override readonly name = 'BundleError';
  readonly kind: BundleErrorKind;
  readonly path: string;
  readonly line: number | undefined;
  readonly field: string | undefined;
  /** The message without its place. */
  readonly problem: string;

  constructor(kind: BundleErrorKind, place: Place, problem: string) {
    const position = place.line === undefined ? place.path : `${place.path}:${place.line}`;
    super(`${position}: ${place.field === undefined ? '' : `${place.field}: `}${problem}`);
    this.kind = kind;
    this.path = place.path;
    this.line = place.line;
    this.field = place.field;
    this.problem = problem;
  }
}
