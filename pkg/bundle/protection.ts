/** The tool that a file is encrypted with. */
export type Encryption = 'age' | 'sops';

/** Encrypts and decrypts for the recipients of a file that was opened. `path` is only for errors. */
export interface Protection {
  readonly kind: Encryption;
  readonly byPassphrase: boolean;
  /** Who can open the file. See `namedReaders`. */
  readonly readers?: readonly string[];
  /** The config that `SOPS_CONFIG` names, which the user's sops reads in place of a `.sops.yaml`. */
  readonly sopsConfig?: string | undefined;
  /** Encrypts a new version of the opened file, in the same form and with the same rules. */
  reseal(plain: Uint8Array, path: string): Promise<Uint8Array>;
  /** Encrypts YAML documents so that the tool's own decryption gives YAML. `open` may change their formatting. */
  sealYaml(plain: Uint8Array, path: string): Promise<Uint8Array>;
  /** Encrypts any content as a whole. `open` returns the same bytes. */
  seal(plain: Uint8Array, path: string): Promise<Uint8Array>;
  open(sealed: Uint8Array, path: string): Promise<Uint8Array>;
}

/** The decrypted content of a file and, if the file was encrypted, the means to encrypt it again. */
export interface Opened {
  readonly plain: Uint8Array;
  readonly protection: Protection | undefined;
}
