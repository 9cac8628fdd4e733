import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { devNull, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type Mapping, parseDocuments, plainValue } from '../../yaml/index.ts';
import { BundleError } from '../error.ts';
import type { Opened } from '../protection.ts';
import { decodeFile } from '../source.ts';
import { readSopsFile, recipientsOf, rulesOf, type SopsFile, sopsReaders } from './metadata.ts';
import { runSops, type SopsOptions } from './program.ts';

/** How SOPS should write a file: its format, its indentation and the rules for which values are encrypted. */
type Form = Omit<SopsFile, 'metadata'> & { readonly rules: Mapping };

/**
 * Decrypts a SOPS file; `undefined` for any other file.
 *
 * Recipients and rules for later writes come from the file's own metadata. `.sops.yaml` may have changed since, and
 * rarely has a rule for a rotation record. Every write uses a new data key: `sops set` would reuse the old one, which a
 * former recipient can still read from git history.
 */
export async function openSops(bytes: Uint8Array, path: string, options: SopsOptions): Promise<Opened | undefined> {
  const text = decodeFile(bytes, path);
  const file = readSopsFile(text, path);
  if (file === undefined) return undefined;
  const sealAs =
    (form: Form) =>
    async (plain: Uint8Array, target: string): Promise<Uint8Array> => {
      // Refuse SOPS rules that leave a private key unencrypted. Checking on every write, not only the bundle's, stops a
      // rotation before it starts instead of at its last step.
      refusePlainKeys(text, path);
      return encrypt(plain, { form, recipients: recipientsOf(file, path), path: target }, options);
    };
  const allValues = { type: 'yaml', indent: file.indent, rules: {} } as const;
  return {
    plain: await decrypt(bytes, path, options),
    protection: {
      kind: 'sops',
      byPassphrase: false,
      readers: sopsReaders(file, path),
      sopsConfig: options.env?.SOPS_CONFIG ? resolve(options.env.SOPS_CONFIG) : undefined,
      reseal: sealAs({ ...file, rules: rulesOf(file) }),
      sealYaml: sealAs({ ...allValues, isBinary: false }),
      seal: sealAs({ ...allValues, isBinary: true }),
      open: (sealed, target) => decrypt(sealed, target, options),
    },
  };
}

/** Decrypts a file with any number of documents. */
export async function decrypt(input: Uint8Array, path: string, options: SopsOptions): Promise<Uint8Array> {
  const { type, isBinary } = requireSopsFile(input, path);
  const types = { inputType: type, outputType: isBinary ? 'binary' : type };
  return runSops({ action: 'decrypt', configFile: devNull, ...types, input, path }, options);
}

interface Destination {
  readonly form: Form;
  readonly recipients: Mapping;
  readonly path: string;
}

async function encrypt(input: Uint8Array, to: Destination, options: SopsOptions): Promise<Uint8Array> {
  const { form, recipients, path } = to;
  await using folder = await mkdtempDisposable(join(tmpdir(), 'ichor-sops-'));
  // This sops config is safe to write to disk, because it names only public keys.
  const configFile = join(folder.path, 'config.yaml');
  const config = { creation_rules: [{ ...recipients, ...form.rules }], stores: { yaml: { indent: form.indent } } };
  await writeFile(configFile, JSON.stringify(config));
  const types = { inputType: form.isBinary ? 'binary' : form.type, outputType: form.type };
  const sealed = await runSops({ action: 'encrypt', configFile, ...types, input, path }, options);
  await verify(input, sealed, to, options);
  return sealed;
}

/**
 * Checks that the output of sops decrypts to `plain` and has the intended recipients, because it may become the only
 * copy of a key.
 */
async function verify(plain: Uint8Array, sealed: Uint8Array, to: Destination, options: SopsOptions): Promise<void> {
  const { form, recipients, path } = to;
  refusePlainKeys(decodeFile(sealed, path), path);
  if (!isDeepStrictEqual(recipientsOf(requireSopsFile(sealed, path), path), recipients)) {
    throw new BundleError('mismatch', { path }, 'sops encrypted it for different recipients. Nothing was written');
  }
  const content = (bytes: Uint8Array): unknown =>
    form.isBinary
      ? Buffer.from(bytes)
      : parseDocuments(decodeFile(bytes, path), 'failsafe').map((each) => plainValue(each));
  if (!isDeepStrictEqual(content(await decrypt(sealed, path, options)), content(plain))) {
    throw new BundleError('mismatch', { path }, 'does not decrypt to its original content. Nothing was written');
  }
}

export function requireSopsFile(bytes: Uint8Array, path: string): SopsFile {
  const file = readSopsFile(decodeFile(bytes, path), path);
  if (file === undefined) throw new BundleError('malformed', { path }, 'has no sops metadata');
  return file;
}

function refusePlainKeys(text: string, path: string): void {
  // Find base64-encoded PEM blocks: the pattern is "-----BEGIN" in base64, and enough after it for the PEM label.
  for (const [encoded] of text.matchAll(/LS0tLS1CRUdJTi[\w+/]{1,200}/g)) {
    if (!Buffer.from(encoded, 'base64').includes('PRIVATE KEY')) continue;
    const problem = 'its SOPS rules leave a private key unencrypted. Encrypt it with rules that cover every key field';
    throw new BundleError('encrypted', { path }, problem);
  }
}
