// Which values the settings of a SOPS rule encrypt.
import { type Mapping, parseDocuments, plainValue, stringAt } from '../../yaml/index.ts';
import { readSopsFile, rulesOf } from './metadata.ts';
import { goRegExp, isRefusedByGo } from './readers.ts';

/** The secrets that a SOPS file or rule does not encrypt. */
export interface SopsGaps {
  /** Their paths, such as `secrets.bootstraptoken`. */
  readonly fields: readonly string[];
  /** The setting that selects the encrypted values, as in a creation rule. */
  readonly rule: string;
}

type Path = readonly string[];

/** For each setting of a rule that selects values: whether sops then encrypts the field at this path of the text. */
const SELECTORS: Readonly<Record<string, (setting: string, path: Path, text: string) => boolean>> = {
  encrypted_regex: (regex, path) => path.some((name) => matches(regex, name)),
  unencrypted_regex: (regex, path) => !path.some((name) => matches(regex, name)),
  encrypted_suffix: (suffix, path) => path.some((name) => name.endsWith(suffix)),
  unencrypted_suffix: (suffix, path) => !path.some((name) => name.endsWith(suffix)),
  // Ichor does not follow how far a comment reaches, so it assumes the worse.
  encrypted_comment_regex: () => false,
  unencrypted_comment_regex: (regex, _, text) =>
    ![...text.matchAll(/#(.*)/g)].some(([, comment = '']) => matches(regex, comment)),
};

/** sops reports no error for a selector that Go refuses. It matches nothing. */
function matches(regex: string, text: string): boolean {
  return !isRefusedByGo(regex) && goRegExp(regex).test(text);
}

/** Finds the fields of a SOPS file that have one of these plain values or a PEM key; `undefined` for any other file. */
export function sopsGaps(text: string, values: readonly string[], path: string): SopsGaps | undefined {
  const file = readSopsFile(text, path);
  return file && gapsAt(pathsOf(text, values), rulesOf(file));
}

/** Finds the fields of a plain text that have one of these values, and that a rule would leave unencrypted. */
export function gapsUnder(rule: Mapping, text: string, values: readonly string[]): SopsGaps | undefined {
  return gapsAmong(rule, pathsOf(text, values), text);
}

/** Finds those of these fields that a rule would leave unencrypted. Only the comments of `text` count. */
export function gapsAmong(rule: Mapping, paths: readonly Path[], text: string = ''): SopsGaps | undefined {
  const isEncrypted = (path: Path): boolean => {
    try {
      return selectorsOf(rule).every(([name, setting]) => SELECTORS[name]?.(setting, path, text));
    } catch {
      // Ichor cannot read this expression.
      return false;
    }
  };
  return gapsAt(
    paths.filter((path) => !isEncrypted(path)),
    rule,
  );
}

/** The same rule, for every value. */
export function withoutSelectors(rule: Mapping): Mapping {
  return Object.fromEntries(Object.entries(rule).filter(([name]) => !Object.hasOwn(SELECTORS, name)));
}

function selectorsOf(rule: Mapping): [string, string][] {
  return Object.keys(SELECTORS).flatMap((name) => (rule[name] ? [[name, stringAt(rule, name) ?? '']] : []));
}

function gapsAt(paths: readonly Path[], rule: Mapping): SopsGaps | undefined {
  const settings = selectorsOf(rule).map((each) => each.join(': '));
  return paths.length > 0 ? { fields: paths.map((path) => path.join('.')), rule: settings.join(', ') } : undefined;
}

function pathsOf(text: string, values: readonly string[]): Path[] {
  const pathsIn = (node: unknown, at: Path): Path[] => {
    if (typeof node === 'string') return values.includes(node.trim()) || node.includes('PRIVATE KEY-----') ? [at] : [];
    return Object.entries(node ?? {}).flatMap(([name, inner]) => pathsIn(inner, [...at, name]));
  };
  return parseDocuments(text).flatMap((document) => pathsIn(plainValue(document), []));
}
