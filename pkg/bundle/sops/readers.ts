import { existsSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { decodeText, fieldAt, isMapping, listAt, parseYaml, stringAt } from '../../yaml/index.ts';

/** The fields of a creation rule or a key group that list keys. */
const KEY_FIELDS = ['age', 'pgp', 'kms', 'gcp_kms', 'hckms', 'azure_keyvault', 'hc_vault', 'hc_vault_transit_uri'];

/** The keys of a creation rule. A key has the same name however the rule spells it. */
export function keysOfRule(rule: unknown): string[] {
  const groups = listAt(rule, 'key_groups');
  return [...new Set((groups.length > 0 ? groups : [rule]).flatMap(keysOfGroup))];
}

function keysOfGroup(group: unknown): string[] {
  const own = KEY_FIELDS.flatMap((field) =>
    [fieldAt(group, field) ?? []]
      .flat()
      .map((key) => (isMapping(key) ? (key.arn ?? key.resource_id ?? key.key_id ?? azureKey(key)) : key))
      .flatMap((keys) => String(keys).split(/[,\n]/))
      .map((key) => nameOf(field, key.trim())),
  );
  return [...own.filter((key) => key !== ''), ...listAt(group, 'merge').flatMap(keysOfGroup)];
}

function azureKey(key: unknown): string {
  return `${stringAt(key, 'vaultUrl')}/keys/${stringAt(key, 'key')}`;
}

/** Drops what does not identify a key: a fingerprint's spaces, an AWS role, an Azure version or an SSH comment. */
function nameOf(field: string, key: string): string {
  if (field === 'pgp') return key.replaceAll(' ', '').toUpperCase();
  if (field === 'kms') return key.replace(/\+arn:.*/, '');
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

/** The keys of the first rule in a `.sops.yaml` that matches a name. Throws if the file is invalid. */
export function configuredKeys(config: Uint8Array, name: string): string[] {
  const rules = listAt(parseYaml(decodeText(config)), 'creation_rules');
  return keysOfRule(rules.find((rule) => goRegExp(stringAt(rule, 'path_regex') ?? '').test(name)));
}

/** Translates the parts of Go's syntax that paths use, and refuses those that JavaScript would misread. */
function goRegExp(pattern: string): RegExp {
  if (/\[:\^?\w+:\]|\\[pPQ]/.test(pattern)) throw new Error(`the path_regex ${pattern} is not supported`);
  const source = pattern.replace('(?i)', '').replaceAll('(?P<', '(?<').replaceAll('\\A', '^').replaceAll('\\z', '$');
  return new RegExp(source, pattern.includes('(?i)') ? 'i' : '');
}
