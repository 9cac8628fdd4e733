import { encodeText, encodingOf } from '../yaml/index.ts';
import { type BundleReplacements, CA_TARGETS, caOf, type SecretsBundle, withReplacements } from './bundle.ts';
import { BundleError } from './error.ts';
import type { BundleFormat } from './layout.ts';
import { locateBundle } from './locate.ts';
import { encryptionOf, type OpenBundleOptions, openFile } from './open-file.ts';
import type { Encryption, Opened } from './protection.ts';
import { readBundle } from './read.ts';
import { replacementEdits } from './replace.ts';
import { decodeFile, parseSource } from './source.ts';
import { splice } from './splice.ts';

/** A bundle together with its source text, so that comments, field order and unknown fields are preserved. */
export interface BundleDocument {
  readonly path: string;
  readonly format: BundleFormat;
  /** True if the file is encrypted. `write` then encrypts it again for the same recipients. */
  readonly encrypted: boolean;
  readonly encryption: Encryption | undefined;
  /** True if it is encrypted with a passphrase, so anyone who could decrypt it can encrypt it again. */
  readonly byPassphrase: boolean;
  /** The keys that open an encrypted file, as far as the file and the credentials name them. */
  readonly readers?: readonly string[] | undefined;
  /** The config that `SOPS_CONFIG` names, for a SOPS file. */
  readonly sopsConfig?: string | undefined;
  readonly bundle: SecretsBundle;
  /**
   * Returns the document with some secrets replaced. Every other byte is preserved.
   * Errors: `unchanged` if a new secret equals the old one, `mismatch` if a key does not match its certificate,
   * `unsupported` if the format has no field for it.
   */
  replace(replacements: BundleReplacements): BundleDocument;
  /** Returns the same file with different content, for example with a comment removed. */
  withText(plain: Uint8Array): BundleDocument;
  /** The bytes to write. If nothing was replaced, these are exactly the original bytes, even if encrypted. */
  write(): Promise<Uint8Array>;
  /** The decrypted bytes of the file. */
  expose(): Uint8Array;
  /**
   * Encrypts another file, such as a rotation record, if the bundle is encrypted. If `form` is `yaml`, SOPS encrypts it
   * as YAML, so `sops decrypt` returns the same documents, though perhaps formatted differently.
   */
  seal(plain: Uint8Array, path: string, form?: 'bytes' | 'yaml'): Promise<Uint8Array>;
  /** Decrypts the output of `seal`. Refuses a plain file if the bundle is encrypted. */
  unseal(bytes: Uint8Array, path: string): Promise<Uint8Array>;
}

/** The decrypted text of a document, and how to encrypt it again. */
interface Content extends Opened {
  readonly path: string;
  /** The original bytes of the file; `undefined` once something was replaced. */
  readonly original: Uint8Array | undefined;
}

/**
 * Opens a bundle in any form: the `secrets.yaml` of `talosctl gen secrets`, talhelper's `talsecret.yaml`, the JSON of
 * Terraform's `talos_machine_secrets` (alone, in `terraform output -json`, or in a state), plain or encrypted with age
 * or SOPS. Every certificate and key is validated, so a bundle that opens is complete.
 * Errors: {@link BundleError} with file, line and field.
 */
export async function openBundle(bytes: Uint8Array, options: OpenBundleOptions): Promise<BundleDocument> {
  return documentOf({ ...(await openFile(bytes, options)), path: options.path, original: bytes });
}

/** Builds a document from decrypted text, whether it was read from a file or generated. */
export function documentOf(content: Content): BundleDocument {
  const { path, plain, protection, original } = content;
  const text = decodeFile(plain, path);
  const place = locateBundle(parseSource(text, path));
  const bundle = readBundle(place);
  return {
    path,
    format: place.layout.format,
    encrypted: protection !== undefined,
    encryption: protection?.kind,
    byPassphrase: protection?.byPassphrase === true,
    readers: protection?.readers,
    sopsConfig: protection?.sopsConfig,
    bundle,
    replace(replacements) {
      const edits = replacementEdits(place, bundle, replacements);
      const edited = encodeText(splice(text, edits), encodingOf(plain));
      const replaced = documentOf({ path, plain: edited, protection, original: undefined });
      assertOnlyReplaced(withReplacements(bundle, replacements), replaced.bundle);
      return replaced;
    },
    withText: (text) => documentOf({ path, plain: text, protection, original: undefined }),
    async write() {
      if (original !== undefined) return original.slice();
      return protection === undefined ? plain.slice() : protection.reseal(plain, path);
    },
    expose: () => Uint8Array.from(plain),
    async seal(other, target, form) {
      if (protection === undefined) return other;
      return form === 'yaml' ? protection.sealYaml(other, target) : protection.seal(other, target);
    },
    async unseal(sealed, target) {
      const found = encryptionOf(sealed, target);
      if (found === protection?.kind) return protection === undefined ? sealed : protection.open(sealed, target);
      throw new BundleError(
        protection === undefined ? 'encrypted' : 'mismatch',
        { path: target },
        `is ${describe(found)}, but ${path} is ${describe(protection?.kind)}. Both files must use the same encryption`,
      );
    },
  };
}

function describe(encryption: Encryption | undefined): string {
  return encryption === undefined ? 'not encrypted' : `encrypted with ${encryption}`;
}

/** Guards against a bug in Ichor: after a replacement, the text must hold exactly the expected secrets. */
function assertOnlyReplaced(expected: SecretsBundle, found: SecretsBundle): void {
  const values = new Map(comparable(found));
  for (const [name, value] of comparable(expected)) {
    if (values.get(name) !== value) {
      throw new Error(`a replacement changed ${name} in a way that was not asked for; nothing was written`);
    }
  }
}

function comparable(bundle: SecretsBundle): [string, string | undefined][] {
  const cas = CA_TARGETS.flatMap((target): [string, string][] => {
    const { certificate, key } = caOf(bundle, target);
    return [
      [target, certificate.pem],
      [`${target} key`, key.expose()],
    ];
  });
  return [
    ...cas,
    ['cluster id', bundle.clusterId],
    ['cluster secret', bundle.clusterSecret.expose()],
    ['bootstrap token', bundle.bootstrapToken.expose()],
    ['trustd token', bundle.trustdToken.expose()],
    ['secretbox key', bundle.secretboxEncryptionSecret?.expose()],
    ['aescbc key', bundle.aescbcEncryptionSecret?.expose()],
    ['service-account key', bundle.serviceAccount.privateKey.expose()],
  ];
}
