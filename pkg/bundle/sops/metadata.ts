import {
  fieldAt,
  indentOf,
  isMapping,
  listAt,
  looksLikeSops,
  type Mapping,
  parseDocuments,
  plainValue,
  stringAt,
} from '../../yaml/index.ts';
import { BundleError } from '../error.ts';
import { readingYaml } from '../source.ts';
import { groupsOfRule, namesIn } from './readers.ts';

/** The metadata of a SOPS file, which can be read without decrypting it. */
export interface SopsFile {
  readonly type: 'yaml' | 'json';
  /** Whether the file is in SOPS's binary format, with its whole content as one encrypted value under `data`. */
  readonly isBinary: boolean;
  readonly indent: number;
  readonly metadata: Mapping;
}

/** For each key type in a file's metadata: its name and form in a creation rule. */
const KEY_TYPES: Readonly<Record<string, readonly [string, (key: Mapping) => unknown]>> = {
  age: ['age', (key) => key.recipient],
  pgp: ['pgp', (key) => key.fp],
  kms: ['kms', ({ arn, role, context, aws_profile }) => ({ arn, role, context, aws_profile: aws_profile ?? '' })],
  gcp_kms: ['gcp_kms', ({ resource_id }) => ({ resource_id })],
  hckms: ['hckms', ({ key_id }) => ({ key_id })],
  azure_kv: ['azure_keyvault', (key) => ({ vaultUrl: key.vault_url, key: key.name, version: key.version })],
  hc_vault: ['hc_vault', (key) => `${key.vault_address}/v1/${key.engine_path}/keys/${key.key_name}`],
};

const RULE = /^((un)?encrypted_(suffix|regex|comment_regex)|mac_only_encrypted)$/;

/** Reads the metadata of a SOPS file, which all its documents share; `undefined` for any other text. */
export function readSopsFile(text: string, path: string): SopsFile | undefined {
  if (!looksLikeSops(text)) return undefined;
  const documents = readingYaml(path, () => parseDocuments(text).map(plainValue));
  const root = documents.find((each) => isMapping(fieldAt(each, 'sops')));
  if (!isMapping(root) || !isMapping(root.sops)) return undefined;
  return {
    type: text.trimStart().startsWith('{') ? 'json' : 'yaml',
    isBinary: Object.keys(root).length === 2 && stringAt(root, 'data') !== undefined,
    indent: indentOf(text),
    metadata: root.sops,
  };
}

/** The part of a creation rule that gives a new file the recipients, key groups and threshold of this one. */
export function recipientsOf({ metadata }: SopsFile, path: string): Mapping {
  const listed = listAt(metadata, 'key_groups').filter(isMapping);
  const groups = (listed.length > 0 ? listed : [metadata]).map((group) => keyGroupOf(group, path));
  return { key_groups: groups, ...(groups.length > 1 && { shamir_threshold: fieldAt(metadata, 'shamir_threshold') }) };
}

/** The names of a file's keys. None if it has a key of an unknown type, for which Ichor refuses to encrypt. */
export function sopsReaders(file: SopsFile, path: string): string[] {
  try {
    return namesIn(groupsOfRule(recipientsOf(file, path)));
  } catch {
    return [];
  }
}

/** The part of a creation rule that selects which values are encrypted. */
export function rulesOf({ metadata }: SopsFile): Mapping {
  return Object.fromEntries(Object.entries(metadata).filter(([name]) => RULE.test(name)));
}

function keyGroupOf(group: Mapping, path: string): Mapping {
  const converted: Record<string, unknown> = {};
  for (const type of Object.keys(group)) {
    const keys = listAt(group, type).filter(isMapping);
    if (keys.length === 0) continue;
    const known = Object.hasOwn(KEY_TYPES, type) ? KEY_TYPES[type] : undefined;
    if (known === undefined) {
      throw new BundleError('unsupported', { path }, `has SOPS recipients of type ${type}, which Ichor cannot keep`);
    }
    const [name, convert] = known;
    // sops drops repeated recipients when it encrypts.
    converted[name] = [...new Map(keys.map(convert).map((key) => [JSON.stringify(key), key])).values()];
  }
  return converted;
}
