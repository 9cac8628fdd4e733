import { existsSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import {
  decodeText,
  fieldAt,
  isMapping,
  listAt,
  type Mapping,
  parseDocuments,
  plainValue,
  stringAt,
} from '../../yaml/index.ts';

/** The fields of a creation rule or a key group that list keys, each with its type in the flags of `sops rotate`. */
const KEY_FIELDS: Readonly<Record<string, string>> = {
  age: 'age',
  pgp: 'pgp',
  kms: 'kms',
  gcp_kms: 'gcp-kms',
  hckms: 'hckms',
  azure_keyvault: 'azure-kv',
  hc_vault: 'hc-vault-transit',
  hc_vault_transit_uri: 'hc-vault-transit',
};

/** A key that a creation rule lists. */
export interface SopsKey {
  /** The same however the rule spells the key. */
  readonly name: string;
  /** Its type and value in the flags of `sops rotate`. Absent if a flag cannot name it. */
  readonly flag?: { readonly type: string; readonly value: string };
}

/** The keys of a creation rule, by key group. */
export function groupsOfRule(rule: unknown): SopsKey[][] {
  const groups = listAt(rule, 'key_groups');
  return (groups.length > 0 ? groups : [rule]).map(keysOfGroup);
}

/** The names of the keys in some key groups. */
export function namesIn(groups: readonly (readonly SopsKey[])[]): string[] {
  return [...new Set(groups.flat().map(({ name }) => name))];
}

function keysOfGroup(group: unknown): SopsKey[] {
  const own = Object.entries(KEY_FIELDS).flatMap(([field, type]) =>
    [fieldAt(group, field) ?? []].flat().flatMap((key) => {
      const isNameable = !fieldAt(key, 'context') && !fieldAt(key, 'aws_profile');
      return valuesOf(key).map((value) => ({
        name: nameOf(field, value),
        ...(isNameable && { flag: { type, value } }),
      }));
    }),
  );
  return [...own.filter(({ name }) => name !== ''), ...listAt(group, 'merge').flatMap(keysOfGroup)];
}

function valuesOf(key: unknown): string[] {
  if (!isMapping(key))
    return String(key ?? '')
      .split(/[,\n]/)
      .map((each) => each.trim());
  if (key.arn !== undefined) return [[key.arn, key.role].filter(Boolean).join('+')];
  return [
    String(key.resource_id ?? key.key_id ?? [key.vaultUrl, 'keys', key.key, key.version].filter(Boolean).join('/')),
  ];
}

/** Drops what does not identify a key: a fingerprint's spaces, an AWS role, an Azure version or an SSH comment. */
function nameOf(field: string, key: string): string {
  if (field === 'pgp') return key.replaceAll(' ', '').toUpperCase();
  if (field === 'kms') return key.replace(/\+.*/, '');
  if (field === 'azure_keyvault') return key.replace(/(\/keys\/[^/]+).*/, '$1');
  return key.split(/\s+/, 2).join(' ');
}

/** The nearest `.sops.yaml` above a file. */
export function sopsConfigFor(path: string): string | undefined {
  const config = join(dirname(path), '.sops.yaml');
  if (existsSync(config)) return config;
  return dirname(path) === path ? undefined : sopsConfigFor(dirname(path));
}

/** What sops matches a rule against: a file's path below the config's folder, or else its absolute path. */
export function nameForRules(config: string, path: string): string {
  const folder = join(dirname(config), sep);
  return path.startsWith(folder) ? path.slice(folder.length) : path;
}

/** The first rule in a `.sops.yaml` that matches a name, if one does. Throws if the file is invalid. */
export function configuredRule(config: Uint8Array, name: string): Mapping | undefined {
  const rule = rulesIn(config).find((each) => goRegExp(pathRegexOf(each)).test(name));
  return rule === undefined || isMapping(rule) ? rule : {};
}

/** The `path_regex` at which sops fails before it finds the rule for a name, if there is one. */
export function refusedPathRegex(config: Uint8Array, name: string): string | undefined {
  const decisive = rulesIn(config)
    .map(pathRegexOf)
    .find((regex) => isRefusedByGo(regex) || goRegExp(regex).test(name));
  return decisive !== undefined && isRefusedByGo(decisive) ? decisive : undefined;
}

function rulesIn(config: Uint8Array): readonly unknown[] {
  return listAt(plainValue(parseDocuments(decodeText(config))[0]), 'creation_rules');
}

function pathRegexOf(rule: unknown): string {
  return stringAt(rule, 'path_regex') ?? '';
}

/** An escape, a character class, a group's flags or the start of a lookaround, or else one character. */
const TOKEN = /\\.|\[\^?\]?(?:\\.|[^\]\\])*\]|\(\?-?i\)|\(\?P<|\(\?<?[=!]|./gs;
const TRANSLATIONS: Readonly<Record<string, string>> = { '(?P<': '(?<', '\\A': '^', '\\z': '$' };

/** Whether an expression has a lookaround or a backreference. JavaScript accepts those, and Go does not. */
export function isRefusedByGo(pattern: string): boolean {
  return pattern.match(TOKEN)?.some((token) => /^(\(\?<?[=!]|\\[1-9k])$/.test(token)) ?? false;
}

/** Translates the parts of Go's syntax that paths use, and refuses those that JavaScript would misread. */
export function goRegExp(pattern: string): RegExp {
  if (/\[:\^?\w+:\]|\\[pPQ]/.test(pattern)) throw new Error(`the expression ${pattern} is not supported`);
  // In Go, a flag lasts to the end of its group. For each open group, this has the group that imitates its flag.
  const flags = [''];
  const close = (): string => (flags.at(-1) ? ')' : '');
  let source = '';
  for (const token of pattern.match(TOKEN) ?? []) {
    if (/^\(\?-?i\)$/.test(token)) {
      source += close() + token.replace(')', ':');
      flags.splice(-1, 1, token.replace(')', ':'));
    } else if (token === '|') source += `${close()}|${flags.at(-1) ?? ''}`;
    else source += (token === ')' ? close() : '') + (TRANSLATIONS[token] ?? token);
    if (token === ')') flags.pop();
    else if (token.startsWith('(') && !token.endsWith(')')) flags.push('');
  }
  return new RegExp(source + close());
}
