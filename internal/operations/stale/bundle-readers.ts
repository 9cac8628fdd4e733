import { existsSync, statSync } from 'node:fs';
import { basename, relative, resolve } from 'node:path';
import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import { type BundleDocument, STATE_LIMITS } from '../../../pkg/bundle/index.ts';
import { namedReaders, UNNAMED_READER } from '../../../pkg/bundle/open-file.ts';
import { namesIn } from '../../../pkg/bundle/sops/readers.ts';
import { readLimited, shellQuote } from '../../../pkg/files/index.ts';
import { printable } from '../../rotation/clients/printable.ts';
import { someNames } from '../../rotation/names.ts';
import { type Note, notes } from '../../rotation/notes.ts';
import type { ClusterStore } from '../../store/index.ts';
import { encryptedCopiesOf, isBundle } from './encrypted-copies.ts';
import { sopsRuleOf } from './sops-rule.ts';

/** A file with the keys that it names. */
interface KeyList {
  readonly name: string;
  readonly keys: readonly string[];
  readonly problem?: string;
}

/** The keys of the bundle's SOPS rule. That of an imported copy may match only its source. */
type RuleKeys = KeyList & { readonly isOfSource: boolean };

type BundleStore = Pick<ClusterStore, 'directory' | 'readBundle'>;

/** Who can open the new secrets. */
export interface Readers {
  readonly found: readonly Note[];
  /** How to lock a key out, if one of them may be unsafe. */
  readonly step?: string;
}

/** The readers as notes of a plan. The step follows the first warning. */
export async function readerNotes(store: BundleStore, spec: Pick<OperationSpec, 'rotation'>): Promise<Note[]> {
  const { found, step } = await readReaders(store, spec);
  return found.toSpliced(1, 0, ...notes('risk', step));
}

/**
 * Says who can open the new secrets in a directory, and warns if that may be someone who should not.
 *
 * @param reseal after the rotation, the command that takes a change of recipients to Ichor's own files
 */
export async function readReaders(
  store: BundleStore,
  { rotation }: Pick<OperationSpec, 'rotation'>,
  reseal?: string,
): Promise<Readers> {
  const { directory } = store;
  if (directory === undefined) return { found: [] };
  const document = await store.readBundle();
  const { readers = [], encryption } = document;
  const isLeak = rotation?.compromised === true;
  if (encryption === undefined) return { found: isLeak ? await readersOfCopies(store, directory, rotation) : [] };

  const name = relative(directory, document.path);
  const [config, source] = [await configOf(document, directory), await sourceOf(rotation?.to?.path)];
  const unlisted =
    config && addsReaders(config, readers)
      ? [`${name} opens with ${shown(readers)}, but its rule in ${config.name} lists ${shown(config.keys)}.`]
      : lacks(config, readers);
  const missing = [...unlisted, ...lacks(source, readers)];
  const others = source?.keys.filter((key) => !readers.includes(key) && key !== UNNAMED_READER) ?? [];
  const found = [
    ...notes(
      'risk',
      ...missing,
      isLeak && `The new secrets in ${name} open with ${shown(readers)}.`,
      isLeak &&
        encryption === 'sops' &&
        config === undefined &&
        `No SOPS rule matches ${name}, so Ichor cannot tell whether you have removed one of these keys.`,
      isLeak && others.length > 0 && `${source?.name} holds the new secrets, and also opens with ${shown(others)}.`,
    ),
    ...notes(readers.length > 1 ? 'check' : 'background', !isLeak && `${name} opens with ${shown(readers)}.`),
    ...notes('check', config?.problem),
  ];
  return isLeak || missing.length > 0 ? { found, step: removalStep(document, config, reseal) } : { found };
}

/** Whether `sops updatekeys` would let another key open the bundle. */
function addsReaders(config: KeyList | undefined, readers: readonly string[]): boolean {
  return readers.length > 0 && config !== undefined && config.keys.some((key) => !readers.includes(key));
}

function removalStep(document: BundleDocument, config: RuleKeys | undefined, reseal: string | undefined): string {
  const { path, encryption, readers = [], sopsConfig } = document;
  const when = reseal === undefined ? 'first' : 'before you commit or export';
  // `sops updatekeys` needs a rule that matches the file itself.
  if (config === undefined || config.isOfSource || config.problem !== undefined || addsReaders(config, readers)) {
    const how = encryption === 'age' ? '' : ', as with sops rotate -i --rm-age KEY FILE';
    const text = `If a key is unsafe, encrypt the bundle again without it ${when}${how}.`;
    return reseal === undefined ? text : `${text} Then run: ${reseal}`;
  }
  const file = shellQuote(basename(path));
  const sops = sopsConfig === undefined ? 'sops' : `sops --config ${shellQuote(sopsConfig)}`;
  const commands = [`${sops} updatekeys ${file}`, `${sops} rotate -i ${file}`, reseal ?? []].flat().join(' && ');
  const action =
    lacks(config, readers).length > 0 ? 'Remove unlisted keys' : `If a key is unsafe, drop it from ${config.name}`;
  return `${action} ${when}. Beside the bundle, run: ${commands}`;
}

/** Warns that the owner may encrypt a plain bundle for a key that has leaked. */
async function readersOfCopies(
  store: BundleStore,
  directory: string,
  rotation: OperationSpec['rotation'],
): Promise<Note[]> {
  const copies = (await encryptedCopiesOf(store, directory, rotation)).filter(isBundle);
  const names = someNames(copies.map(({ path }) => printable(relative(directory, path))));
  return notes(
    'risk',
    copies.length > 0 &&
      `If a key that opens ${names} has leaked, replace it before you encrypt the new secrets there.`,
  );
}

/** Says which of the bundle's readers another file lacks. Where age does not name them, only their number tells. */
function lacks(list: KeyList | undefined, readers: readonly string[]): string[] {
  if (!list?.keys.length) return [];
  const { name, keys } = list;
  if ([...keys, ...readers].includes(UNNAMED_READER))
    return keys.length < readers.length ? [`More keys can open the new secrets than ${name}.`] : [];
  const missing = readers.filter((key) => !keys.includes(key));
  return missing.length > 0 ? [`${shown(missing)} can open the new secrets, though not listed in ${name}.`] : [];
}

async function configOf(document: BundleDocument, directory: string): Promise<RuleKeys | undefined> {
  const rule = document.encryption === 'sops' ? await sopsRuleOf(document, directory) : undefined;
  if (rule === undefined) return undefined;
  const { config, matched, groups, problem } = rule;
  return {
    name: basename(config),
    keys: namesIn(groups),
    isOfSource: matched !== resolve(document.path),
    ...(problem && { problem: `Ichor cannot compare the recipients with ${config}: ${problem}` }),
  };
}

/** The readers of the `--to` file, if it is still there. Its path may end in `#NAME`. */
async function sourceOf(given = ''): Promise<KeyList | undefined> {
  const path = existsSync(given) ? given : given.replace(/#[^#]*$/, '');
  try {
    if (!statSync(path).isFile()) return undefined;
    return { name: printable(basename(path)), keys: namedReaders(await readLimited(path, STATE_LIMITS.bytes), path) };
  } catch {
    return undefined;
  }
}

/** Lists keys, with age and SSH keys cut to what tells them apart. */
function shown(keys: readonly string[]): string {
  const named = keys
    .filter((key) => key !== UNNAMED_READER)
    .map((key) => printable(key.replace(/^(age1\w{16})\w+$/, '$1…').replace(/^(ssh-\S+ )\S+(\S{16})$/, '$1…$2')));
  const rest = keys.length - named.length;
  return [...named, ...(rest > 0 ? [`${rest} unnamed age ${rest === 1 ? 'key' : 'keys'}`] : [])].join(', ');
}
