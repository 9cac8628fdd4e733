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

/** A bundle together with the text that it came from: comments, order and unknown fields are part of it. */
export interface BundleDocument {
  readonly path: string;
  readonly format: BundleFormat;
  /** True when the file is encrypted; then `write` encrypts it again for the same people. */
  readonly encrypted: boolean;
  readonly encryption: Encryption | undefined;
  /** True when it is encrypted with a passphrase: whoever opened it can close it again. */
  readonly byPassphrase: boolean;
  readonly bundle: SecretsBundle;
  /**
   * The same document with other material. Only the replaced values change; every other byte stays.
   * Errors: `unchanged` where the new material equals the old, `mismatch` where a key does not fit its certificate,
   * `unsupported` where the format has no place for it.
   */
  replace(replacements: BundleReplacements): BundleDocument;
  /** The same file with another text, such as the same without a comment. */
  withText(plain: Uint8Array): BundleDocument;
  /** The bytes of the file. Without a replacement exactly the bytes that were opened, encrypted ones too. */
  write(): Promise<Uint8Array>;
  /** The decrypted bytes of the file. */
  expose(): Uint8Array;
  /**
   * Encrypts another file, such as a rotation record, if this one is encrypted. With the form `yaml`, `sops decrypt` gives
   * the YAML documents themselves, though perhaps formatted differently.
   */
  seal(plain: Uint8Array, path: string, form?: 'bytes' | 'yaml'): Promise<Uint8Array>;
  /** Opens what `seal` made. A plain file beside an encrypted bundle is refused: it should not be there. */
  unseal(bytes: Uint8Array, path: string): Promise<Uint8Array>;
}

/** The text of an open document and how it is closed again. */
interface Content extends Opened {
  readonly path: string;
  /** The bytes as they were opened; nothing once something was replaced. */
  readonly original: Uint8Array | undefined;
}

/**
 * Opens a bundle in any form: the `secrets.yaml` of `talosctl gen secrets`, talhelper's `talsecret.yaml`, the JSON of
 * Terraform's `talos_machine_secrets` (alone, in `terraform output -json`, or in a state), plain or encrypted with age
 * or SOPS. Every certificate and key is read and checked: a bundle that opens is whole.
 * Errors: {@link BundleError} with file, line and field.
 */
export async function openBundle(bytes: Uint8Array, options: OpenBundleOptions): Promise<BundleDocument> {
  return documentOf({ ...(await openFile(bytes, options)), path: options.path, original: bytes });
}

/** A document around a text; used for texts that are made here too. */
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

/** Our own mistake, were it ever to happen: the text after a replacement says something else than was asked. */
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
