// The sops commands that Ichor prints. Each works from any folder.
import { devNull } from 'node:os';
import { resolve } from 'node:path';
import { namesIn, type SopsKey } from '../../../pkg/bundle/sops/readers.ts';
import { shellQuote } from '../../../pkg/files/index.ts';

type Groups = readonly (readonly SopsKey[])[];

/** The creation rule that applies to a file. */
export interface CreationRule {
  readonly config: string;
  /** The path that the rule matches: the file's own, or that of the file that it was copied from. */
  readonly matched: string;
  readonly groups: Groups;
}

/** Encrypts a plain file by its rule in `config`, or else for a key that the user fills in. */
export function encryptCommand(path: string, config: string | undefined): string {
  const key = config === undefined ? ' --age AGE_PUBLIC_KEY' : '';
  return `sops --config ${shellQuote(config ?? devNull)} encrypt -i${key} ${fileArguments(path)}`;
}

/** Encrypts a SOPS file again, as its rule says now. No plain text reaches the disk, and a failure changes nothing. */
export function encryptAgainCommand(path: string, rule: CreationRule): string {
  const [file, matched] = [shellQuote(resolve(path)), shellQuote(resolve(rule.matched))];
  const sops = `sops --config ${shellQuote(rule.config)}`;
  const types = path.endsWith('.json') ? '--input-type json --output-type json' : YAML;
  return `sops decrypt ${fileArguments(path)} | ${sops} encrypt ${types} --filename-override ${matched} --output ${file}`;
}

/** What takes the keys that a rule lacks out of a file. */
export interface Removal {
  readonly command: string;
  /** The names of the rule's keys that the command adds. */
  readonly added: readonly string[];
  /** Set if the rule, and not the file, decides which values the command encrypts. */
  readonly isByRule?: true;
}

/**
 * Removes the keys that a rule lacks from a file that has these key groups, and replaces its data key. Keys are added
 * only if a group would be left without one. `undefined` if the rule has none to add.
 */
export function removalOf(path: string, groups: Groups, rule: CreationRule): Removal | undefined {
  const [held, listed] = [namesIn(groups), namesIn(rule.groups)];
  const isListed = ({ name }: SopsKey): boolean => listed.includes(name);
  const emptied = groups.map((group) => !group.some(isListed));
  if (emptied.includes(true) && rule.groups.some((group) => group.length === 0)) return undefined;
  const added = emptied[0] ? (rule.groups[0] ?? []) : [];
  const removed = groups.flat().filter((key) => !isListed(key));
  // `sops rotate` adds keys only to the first group, and cannot remove a group.
  const isRegrouped = emptied.includes(true, 1) || (emptied[0] && groups.length !== rule.groups.length);
  const isNew = (name: string): boolean => !held.includes(name);
  if (isRegrouped || [...added, ...removed].some(({ flag }) => flag === undefined))
    return { command: encryptAgainCommand(path, rule), added: listed.filter(isNew), isByRule: true };
  const flags = [...flagsFor('add', added), ...flagsFor('rm', removed)];
  return { command: `sops rotate -i ${flags.join(' ')} ${fileArguments(path)}`, added: namesIn([added]).filter(isNew) };
}

/** sops takes each flag once, with a list. */
function flagsFor(action: 'add' | 'rm', keys: readonly SopsKey[]): string[] {
  const flags = keys.flatMap(({ flag }) => flag ?? []);
  return [...Map.groupBy(flags, ({ type }) => type)].map(
    ([type, each]) => `--${action}-${type} ${shellQuote([...new Set(each.map(({ value }) => value))].join())}`,
  );
}

const YAML = '--input-type yaml --output-type yaml';

/** sops takes a file with another extension for binary data. */
function fileArguments(path: string): string {
  return `${/\.(ya?ml|json)$/.test(path) ? '' : `${YAML} `}${shellQuote(resolve(path))}`;
}
