// Whatever git can add, it can also remove: by a clean, a stash, a reset or a change of branch. So a rule that protects
// a key must be where git cannot remove it: in `.git/info/exclude`, or in a `.gitignore` that ignores itself. Where that
// hides something of the owner's, warn. Never weaken the protection instead.
import { appendFile, lstat, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join, matchesGlob } from 'node:path';
import { gitPattern, trackingOf, workTreeOf } from './git.ts';
import { makeFolder } from './make-folder.ts';

const HEADER = '# Added by Ichor: these files may hold private keys.';
const LOCAL_HEADER = '# Created by Ichor, so that these rules move with the directory.';
/** Follows {@link LOCAL_HEADER} in a file that ignores itself. */
const SELF_RULE = ' To commit them, delete the next line.\n/.gitignore';
/** The header of a file that Ichor has let git see. */
const SHORT_HEADER: RegExp = RegExp(`${LOCAL_HEADER} *$`, 'm');
/** Precedes a rule of Ichor's that the owner could have written too, so that only Ichor's is ever lifted. */
const MARK = '# Added by Ichor, while this file holds plain keys:';
const MARKED_RULE: RegExp = RegExp(`^${MARK}\\s+/(.*?) *\\r?$\\n?`, 'gm');

interface RuleFile {
  readonly path: string;
  readonly text: string;
}

/** The two files that can hold a directory's ignore rules. */
interface RuleFiles {
  /** `.git/info/exclude`, with the directory's path in the work tree. Absent outside a work tree. */
  readonly shared: (RuleFile & { readonly prefix: string }) | undefined;
  /** The directory's `.gitignore`. `unusable`: it is a link, or another user's. */
  readonly local: RuleFile & { readonly state: 'missing' | 'ours' | 'theirs' | 'unusable' };
}

/**
 * Makes git ignore `patterns` in `directory`, and changes no tracked file. Inside a work tree, the rules go into
 * `.git/info/exclude`, where they contain the directory's path and stop matching if it moves. With `isMovable`, a
 * directory without a `.gitignore` therefore also gets one, which ignores itself, inside a work tree or not.
 */
export async function excludeFromGit(
  directory: string,
  patterns: readonly string[],
  isMovable: boolean = false,
): Promise<void> {
  const files = await ruleFiles(directory);
  const { shared, local } = files;
  const rules = lacking(local, rulesFor('', patterns));
  if (rules.length > 0 && (isMovable || local.state === 'ours') && (await isEditable(files)))
    await append(local, local.state === 'missing' ? [LOCAL_HEADER + SELF_RULE, HEADER, ...rules] : rules);
  if (shared !== undefined) await append(shared, [HEADER, ...rulesFor(shared.prefix, patterns)]);
}

/**
 * Makes git ignore `patterns` in `directory`, even after it is renamed or joins a repository. They must match only names
 * that Ichor gives, because of what happens if the directory has its owner's `.gitignore`:
 *
 * - Inside a work tree, git may track that file. So the rules go into `.git/info/exclude`, without a path.
 * - Outside one, it is the only place for them, and they are appended to it.
 */
export async function excludeWhereverMoved(directory: string, patterns: readonly string[]): Promise<void> {
  await excludeFromGit(directory, patterns, true);
  const { shared, local } = await ruleFiles(directory);
  const rules = lacking(local, rulesFor('', patterns));
  if (rules.length === 0) return;
  if (shared !== undefined) await append(shared, rules.map(anywhere));
  else if (local.state !== 'unusable') await append(local, [HEADER, ...rules]);
}

/** Appends `patterns` to the owner's `.gitignore` in `directory`, if that is outside a work tree. */
export async function excludeInOwnersFile(directory: string, patterns: readonly string[]): Promise<void> {
  const { shared, local } = await ruleFiles(directory);
  if (shared !== undefined || local.state !== 'theirs') return;
  const marked = lacking(local, rulesFor('', patterns)).map((rule) => `${MARK}\n${rule}`);
  await append(local, marked);
}

/** Makes git ignore `patterns` anywhere in the work tree of `directory`, if it has one. Creates no file in it. */
export async function excludeInWorkTree(directory: string, patterns: readonly string[]): Promise<void> {
  const { shared } = await ruleFiles(directory);
  if (shared !== undefined) await append(shared, [HEADER, ...rulesFor('', patterns).map(anywhere)]);
}

/**
 * As {@link excludeWhereverMoved}, for names that the owner may use elsewhere in the work tree. Rules without a path
 * would hide those files too, so the caller removes them with {@link endTemporaryExclusion}.
 */
export async function excludeTemporarily(directory: string, patterns: readonly string[]): Promise<void> {
  if ((await workTreeOf(directory)) === undefined) return excludeWhereverMoved(directory, patterns);
  await excludeFromGit(directory, patterns, true);
  const { shared, local } = await ruleFiles(directory);
  const block = await temporaryBlock(directory, patterns);
  const isNeeded = lacking(local, rulesFor('', patterns)).length > 0;
  if (shared !== undefined && isNeeded && !shared.text.includes(block)) await append(shared, [block]);
}

/** Removes the rules without a path that {@link excludeTemporarily} added for this directory. */
export async function endTemporaryExclusion(directory: string, patterns: readonly string[]): Promise<void> {
  const { shared } = await ruleFiles(directory);
  if (shared === undefined) return;
  await rewrite(shared, shared.text.replaceAll(`${await temporaryBlock(directory, patterns)}\n`, ''));
}

/** Removes a rule that {@link excludeFromGit} or {@link excludeInOwnersFile} added, and changes no tracked file. */
export async function stopExcludingFromGit(directory: string, pattern: string): Promise<void> {
  const files = await ruleFiles(directory);
  const { shared, local } = files;
  const without = ({ text }: RuleFile, prefix: string): string =>
    text
      .split('\n')
      .filter((line) => !rulesFor(prefix, [pattern]).includes(line.trimEnd()))
      .join('\n');
  if (shared !== undefined) await rewrite(shared, without(shared, shared.prefix));
  if (without(local, '') !== local.text && (await isEditable(files))) await rewrite(local, without(local, ''));
  if (local.state === 'theirs' && addedPatterns(local).includes(pattern) && (await trackingOf(local.path)) === false)
    await rewrite(
      local,
      local.text.replace(MARKED_RULE, (block, added) => (added === pattern ? '' : block)),
    );
}

/**
 * Puts the rules for keys in Ichor's own `.gitignore` beyond git's reach. Git gets to see that file only at the top of a
 * work tree, where its owner needs it for other rules. A tracked file is never changed, and neither is one from which the
 * owner has deleted the rule for the file itself.
 */
export async function settleOwnIgnoreFile(directory: string): Promise<void> {
  const { shared, local } = await ruleFiles(directory);
  if (local.state !== 'ours') return;
  const edit = async (next: string): Promise<void> => {
    if (next !== local.text && (await trackingOf(local.path)) === false) await rewrite(local, next);
  };
  // In this order, the file stays hidden if `.git` is read-only.
  if (shared?.prefix !== '') await edit(local.text.replace(SHORT_HEADER, LOCAL_HEADER + SELF_RULE));
  if (shared !== undefined) await append(shared, [HEADER, ...rulesFor(shared.prefix, await keyPatterns(local))]);
  if (shared?.prefix === '') await edit(local.text.replace(RegExp(SELF_RULE.replace('\n', '\\s+')), ''));
}

/** Whether Ichor has ever added a rule to one of the two files that serve `directory`. */
export async function hasOwnIgnoreRules(directory: string): Promise<boolean> {
  const { shared, local } = await ruleFiles(directory);
  return [shared, local].some((file) => file?.text.includes(HEADER));
}

/** The patterns in the `.gitignore` that Ichor created in `directory`, or those that it marked in the owner's. */
export async function ownIgnorePatterns(directory: string): Promise<string[]> {
  return addedPatterns((await ruleFiles(directory)).local);
}

/** Of these patterns, the one that Ichor added last to the rules for `directory`. */
export async function lastAddedPattern(directory: string, patterns: readonly string[]): Promise<string | undefined> {
  const { shared, local } = await ruleFiles(directory);
  const lastIn = ({ text }: RuleFile, prefix: string): string | undefined => {
    const rules = rulesFor(prefix, patterns);
    return patterns[rules.indexOf(text.split(/ *\r?\n/).findLast((line) => rules.includes(line)) ?? '')];
  };
  return (shared && lastIn(shared, shared.prefix)) ?? lastIn(local, '');
}

/** Whether the owner's `.gitignore` in `directory` has `pattern`, in the form in which Ichor appends it. */
export async function isInOwnersFile(directory: string, pattern: string): Promise<boolean> {
  const { local } = await ruleFiles(directory);
  return local.state === 'theirs' && local.text.includes(`\n/${pattern}`);
}

/** Whether the `.gitignore` that Ichor created in `directory` has a rule that Ichor cannot have written. */
export async function hasOwnersIgnoreRules(directory: string): Promise<boolean> {
  const { local } = await ruleFiles(directory);
  const rules = local.text.split('\n').filter((line) => /^\s*[^\s#]/.test(line));
  return local.state === 'ours' && rules.length > addedPatterns(local).length;
}

/** Removes the `.gitignore` that {@link excludeFromGit} created, if no other file is left for it to protect. */
export async function removeOwnIgnoreFile(directory: string): Promise<void> {
  if ((await readdir(directory)).join() !== '.gitignore') return;
  const files = await ruleFiles(directory);
  if (await isEditable(files)) await rm(files.local.path, { force: true });
}

async function ruleFiles(directory: string): Promise<RuleFiles> {
  const read = async (path: string): Promise<RuleFile> => ({
    path,
    text: await readFile(path, 'utf8').catch(() => ''),
  });
  const tree = await workTreeOf(directory);
  const shared = tree && { ...(await read(tree.excludeFile)), prefix: tree.prefix };
  const path = join(directory, '.gitignore');
  const facts = await lstat(path).catch(() => undefined);
  if (facts === undefined) return { shared, local: { path, text: '', state: 'missing' } };
  // Git follows no such link, and another user of a shared folder could aim one at any file.
  if (!facts.isFile() || facts.uid !== (process.getuid?.() ?? facts.uid))
    return { shared, local: { path, text: '', state: 'unusable' } };
  const { text } = await read(path);
  return { shared, local: { path, text, state: text.includes(LOCAL_HEADER) ? 'ours' : 'theirs' } };
}

/**
 * Whether the `.gitignore` is Ichor's to write. That at the top of a work tree is left for the owner to create. If git
 * cannot tell whether it tracks the file, the keys come first: a plain one is hidden, and an encrypted bundle is not.
 */
async function isEditable({ shared, local }: RuleFiles): Promise<boolean> {
  const isOurs = local.state === 'ours' || (local.state === 'missing' && shared?.prefix !== '');
  return isOurs && (await trackingOf(local.path)) !== true;
}

/** Ichor only appends, so whatever precedes its header is the owner's. */
function addedPatterns({ text, state }: RuleFiles['local']): string[] {
  if (state !== 'ours') return [...text.matchAll(MARKED_RULE)].map(([, pattern = '']) => pattern);
  const added = text.slice(text.indexOf(LOCAL_HEADER));
  return added.split(/\r?\n/).flatMap((line) => (line.startsWith('/') ? [line.slice(1)] : []));
}

/** The owner may have appended rules too, so this takes only those that match a private file beside the `.gitignore`. */
async function keyPatterns(local: RuleFiles['local']): Promise<string[]> {
  const folder = dirname(local.path);
  const names: string[] = [];
  for (const name of await readdir(folder)) {
    const facts = await lstat(join(folder, name)).catch(() => undefined);
    if (name !== '.gitignore' && facts?.isFile() && (facts.mode & 0o077) === 0) names.push(name);
  }
  return addedPatterns(local).filter((pattern) =>
    names.some((name) => pattern === gitPattern(name) || matchesGlob(name, pattern)),
  );
}

function rulesFor(prefix: string, patterns: readonly string[]): string[] {
  return patterns.map((pattern) => join('/', gitPattern(prefix), pattern));
}

function anywhere(rule: string): string {
  return rule.startsWith('/**/') ? rule.slice(1) : `**${rule}`;
}

/** The inode survives a rename, and keeps one directory from removing the rules that another still needs. */
async function temporaryBlock(directory: string, patterns: readonly string[]): Promise<string> {
  const { ino } = await stat(directory, { bigint: true });
  const title = `# Added by Ichor, until the rotation in the directory with inode ${ino} ends.`;
  return [title, ...rulesFor('', patterns).map(anywhere)].join('\n');
}

function lacking({ text }: RuleFile, lines: readonly string[]): string[] {
  const present = new Set(text.split(/\r?\n/));
  return [...new Set(lines)].filter((line) => !present.has(line));
}

/** Adds the lines that a file lacks. They are on disk before the keys that they protect. */
async function append(file: RuleFile, lines: readonly string[]): Promise<void> {
  const { path, text } = file;
  const missing = lacking(file, lines);
  if (missing.length === 0) return;
  await makeFolder(dirname(path));
  const added = `${text === '' || text.endsWith('\n') ? '' : '\n'}${missing.join('\n')}\n`;
  // Other users of a shared repository must be able to read its exclude file.
  await appendFile(path, added, { flush: true, mode: 'prefix' in file ? 0o666 : 0o600 });
}

/** Replaces a file atomically. Its other rules keep plain keys out of git, so a crash must not leave it empty. */
async function rewrite({ path, text }: RuleFile, next: string): Promise<void> {
  if (next === text) return;
  const temporary = `${path}.${process.pid}.tmp`;
  await writeFile(temporary, next, { flush: true, mode: (await stat(path)).mode });
  await rename(temporary, path);
}
