import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, dirname, join, relative, sep } from 'node:path';
import {
  endTemporaryExclusion,
  excludeFromGit,
  excludeInOwnersFile,
  excludeInWorkTree,
  excludeTemporarily,
  excludeWhereverMoved,
  gitPattern,
  gitTopOf,
  hasOwnIgnoreRules,
  isIgnoredByGit,
  isInOwnersFile,
  lastAddedPattern,
  makeFolder,
  ownIgnorePatterns,
  settleOwnIgnoreFile,
  stageableByGit,
  stopExcludingFromGit,
  trackingOf,
  visibleToGit,
} from '../../../pkg/files/index.ts';
import { ENCRYPTION_PATCH_DOCUMENT, RECORD_DOCUMENTS } from '../documents.ts';
import { fromFileSystem, StoreError } from '../error.ts';
import { credentialPath, isOwnDocument, isUnexportedCopy, LAST_EXPORT, ORIGIN_NAME } from '../files/layout.ts';
import { isKeyDocument } from '../key-files.ts';

/** What to keep out of git in one directory. */
export interface GitRules {
  /** Patterns to ignore. */
  readonly ignore?: readonly string[];
  /** Patterns of names that only Ichor gives. They stay ignored if the directory is renamed, or joins git later. */
  readonly named?: readonly string[];
  /** As `named`, in a folder that must not get a `.gitignore`. Outside a work tree, these get no rule. */
  readonly inWorkTree?: readonly string[];
  /** Whether to give the directory a `.gitignore` for `ignore`, if it has none. `named` implies that. */
  readonly isMovable?: boolean;
  /** Files that will hold plain keys. Git must confirm that it ignores them. */
  readonly plain: readonly string[];
}

interface Bundle {
  readonly bundleName: string;
  readonly isEncrypted: boolean;
}

/** Matches the fingerprint in the name of a copy. */
export const ID_PATTERN: string = '?'.repeat(12);

const PREVIOUS_PATTERN: string = `secrets.previous-${ID_PATTERN}.yaml`;

/** Matches the temporary file of an atomic write, which a killed process leaves behind. */
const TEMPORARY_PATTERN = `**/.*.${'?'.repeat(16)}.tmp`;

/** Matches the default name of an export. */
export const EXPORT_PATTERN = '*-export-????????-??????-??????.*';

/**
 * Match an etcd backup and the snapshot of `cluster verify`. They count as keys, because a leaked bundle opens them. A
 * wider pattern could hide the owner's own age files.
 */
export const BACKUP_PATTERNS: readonly string[] = ['etcd-????????-??????-??????.db.age', 'etcd-before.db.age'];

/** The rotation records. An owner may give a manifest one of these names. */
const RECORDS: readonly string[] = ['rotation.yaml', ...RECORD_DOCUMENTS];

/** The files in `documents/` that hold keys, apart from the encryption patch, which git may track once it is encrypted. */
const KEY_DOCUMENTS: readonly string[] = [
  `unexported.${ID_PATTERN}.yaml`,
  'retired-keys.yaml',
  'retired-backup-keys.yaml',
  `source-${'?'.repeat(16)}.yaml`,
  'damaged-????????-*.yaml',
];

/** Adds ignore rules. Errors: `conflict` if git would still stage a plain key. */
export async function keepOutOfGit(directory: string, rules: GitRules): Promise<void> {
  await checkIgnored(directory, rules.plain, addRules(directory, rules));
}

async function addRules(directory: string, rules: Omit<GitRules, 'plain'>): Promise<void> {
  const { ignore = [], named = [], inWorkTree = [], isMovable } = rules;
  if (inWorkTree.length > 0) await excludeInWorkTree(directory, inWorkTree);
  if (named.length > 0) await excludeWhereverMoved(directory, [...named, TEMPORARY_PATTERN]);
  await excludeFromGit(directory, [...ignore, TEMPORARY_PATTERN], isMovable);
}

async function checkIgnored(directory: string, plain: readonly string[], adding: Promise<void>): Promise<void> {
  const failure = await adding.catch((cause: unknown) => cause);
  // A failure to add the rules, as in a read-only .git, matters only if git still sees a file with unencrypted keys.
  const [visible] = await visibleToGit(directory, plain);
  if (visible === undefined) return;
  const path = join(directory, visible);
  if (failure !== undefined) {
    throw fromFileSystem(failure, path, { doing: 'add it to .git/info/exclude', outcome: 'not-done' });
  }
  throw new StoreError(
    'conflict',
    path,
    'would hold plain private keys, but git tracks it or a .gitignore rule includes it. Add it to the end of .gitignore and remove it from the index',
  );
}

/**
 * Lists a plain bundle or credential file in the owner's `.gitignore` beside it, if that is the only place for a rule.
 * Never fails: the file may be read-only, and a command inside a work tree adds the rule to `.git/info/exclude`.
 */
export async function listForOwner(path: string): Promise<void> {
  await excludeInOwnersFile(dirname(path), [gitPattern(basename(path))]).catch(() => undefined);
}

/**
 * Removes Ichor's git ignore rules for a file that is now encrypted. Errors are dropped, because the rotation's summary
 * warns if git still ignores the encryption patch.
 */
export async function letIntoGit(directory: string, path: string): Promise<void> {
  for (const folder of new Set([directory, dirname(path)]))
    await stopExcludingFromGit(folder, gitPattern(relative(folder, path))).catch(() => undefined);
}

/** Keeps everything that a rotation writes out of git, and the further secret files in `paths`. */
export async function keepStoreOutOfGit(directory: string, bundle: Bundle, paths: readonly string[]): Promise<void> {
  const further = paths.map((path) => relative(directory, path));
  // The bundle and current credentials get ignore rules, but are not required to be ignored: the user may track them on
  // purpose, as with git-crypt.
  const likeBundle = [...RECORDS, 'secrets.previous-000000000000.yaml', 'documents/unexported.000000000000.yaml'];
  const credentials = generationsOf(credentialsIn(directory), '0'.repeat(12));
  const plain = [...(bundle.isEncrypted ? [] : [...likeBundle, ...further]), ...credentials];
  // If the folder cannot be made, the write that needs it reports that.
  await makeFolder(join(directory, 'documents')).catch(() => undefined);
  await checkIgnored(directory, plain, addStoreRules(directory, bundle, further));
}

async function addStoreRules(directory: string, bundle: Bundle, further: readonly string[]): Promise<void> {
  const inUse = credentialsIn(directory);
  const isInside = !bundle.bundleName.startsWith(`..${sep}`);
  const ownBundle = isInside ? [gitPattern(bundle.bundleName)] : [];
  const documents = further.filter((path) => dirname(path) === 'documents').map((path) => gitPattern(basename(path)));
  const inTop = addRules(directory, {
    named: [
      PREVIOUS_PATTERN,
      ...(isInside ? [keptPattern(bundle.bundleName)] : []),
      ...generationsOf(inUse, ID_PATTERN),
      EXPORT_PATTERN,
      ...BACKUP_PATTERNS.map((pattern) => `**/${pattern}`),
    ],
    ignore: [
      ...RECORDS,
      ...further.map(gitPattern),
      ...inUse,
      'archive/secrets-*',
      'lock/',
      ...(bundle.isEncrypted ? [] : ownBundle),
    ],
  });
  // A read-only .git must not leave `documents/` without its own rules.
  try {
    await inTop;
  } finally {
    const folder = join(directory, 'documents');
    if (existsSync(folder))
      await addRules(folder, { named: KEY_DOCUMENTS, ignore: [...documents, basename(LAST_EXPORT)] });
  }
  const credentials = inUse.filter((name) => existsSync(join(directory, name)));
  await excludeInOwnersFile(directory, [...(bundle.isEncrypted ? [] : ownBundle), ...credentials]);
  if (isInside || bundle.isEncrypted) return;
  const path = join(directory, bundle.bundleName);
  // The bundle's temporary file is beside it.
  await excludeWhereverMoved(dirname(path), [TEMPORARY_PATTERN]);
  await listForOwner(path);
}

function keptPattern(bundleName: string): string {
  return `${gitPattern(bundleName)}.kept-${ID_PATTERN}`;
}

/** Which of these names a missing bundle had. Only its ignore rule still shows that. */
export async function formerBundleName(directory: string, names: readonly string[]): Promise<string | undefined> {
  const pattern = await lastAddedPattern(directory, names.map(keptPattern));
  return names.find((name) => keptPattern(name) === pattern);
}

function credentialsIn(directory: string): string[] {
  return (['talosconfig', 'kubeconfig'] as const).map((name) => relative(directory, credentialPath(directory, name)));
}

function generationsOf(credentials: readonly string[], id: string): string[] {
  return credentials.flatMap((path) => [`${path}.new`, `${path}.old`, `${path}.backup-${id}`]);
}

/** Keeps plain rotation records out of git wherever the directory goes, until {@link releaseRecords}. Never fails. */
export async function guardRecords(directory: string, { isEncrypted }: Bundle): Promise<void> {
  if (!isEncrypted) await excludeTemporarily(directory, RECORDS).catch(() => undefined);
}

/** Ends {@link guardRecords} unless a record remains. The caller must hold the cluster lock. Never fails. */
export async function releaseRecords(directory: string): Promise<void> {
  if (!hasRecord(directory)) await endTemporaryExclusion(directory, RECORDS).catch(() => undefined);
}

function hasRecord(directory: string): boolean {
  return RECORDS.some((name) => existsSync(join(directory, name)));
}

/**
 * Updates the git ignore rules of a cluster directory that is being opened, and returns notes for the user. A directory
 * that Ichor has never written to gets no new rule. Never fails.
 */
export async function reviewGitRules(directory: string, bundle: Bundle): Promise<string[]> {
  // Both may copy the rule of a bundle that is now encrypted, so they come before it is lifted.
  await settleOwnIgnoreFile(directory).catch(() => undefined);
  await revealTopIgnoreFile(directory);
  const isUsed = await isInUse(directory);
  if (isUsed) await renewGitRules(directory, bundle);
  else if (bundle.isEncrypted && (await hasOwnIgnoreRules(directory)))
    await letIntoGit(directory, join(directory, bundle.bundleName));
  if (bundle.isEncrypted) return hiddenBundleNotes(directory, bundle);
  return isUsed ? [] : exposedBundleNotes(directory, bundle);
}

/** Git may have removed a `.gitignore` that it could see. A tracked bundle is left to the plan, as with git-crypt. */
async function exposedBundleNotes(directory: string, { bundleName }: Bundle): Promise<string[]> {
  const visible = await stageableByGit(directory, [bundleName]);
  if ('gitError' in visible)
    return [
      `git may not ignore the private keys in ${join(directory, bundleName)}, and failed when asked ("${visible.gitError}")`,
    ];
  if (visible.length === 0 || (await trackingOf(join(directory, bundleName))) === true) return [];
  return [
    `git does not ignore the private keys in ${join(directory, bundleName)}. Add it, your talosconfig and your kubeconfig to .git/info/exclude`,
  ];
}

async function hiddenBundleNotes(directory: string, bundle: Bundle): Promise<string[]> {
  const path = join(directory, bundle.bundleName);
  const pattern = gitPattern(bundle.bundleName);
  const hasRule = (await ownIgnorePatterns(directory)).includes(pattern);
  if (!hasRule || !(await isIgnoredByGit(directory, bundle.bundleName))) return [];
  const rules = join(directory, '.gitignore');
  return [`git ignores ${path}, although it is encrypted. To commit it, delete the line /${pattern} from ${rules}`];
}

/** Lets git see a `.gitignore` of Ichor's whose folder has since become the top of this work tree. Never fails. */
export async function revealTopIgnoreFile(directory: string): Promise<void> {
  const top = await gitTopOf(directory).catch(() => undefined);
  if (top !== undefined) await settleOwnIgnoreFile(top).catch(() => undefined);
}

/** Whether Ichor has written to a cluster directory. */
async function isInUse(directory: string): Promise<boolean> {
  const names: string[] = await readdir(join(directory, 'documents')).catch(() => []);
  return (
    ['operations', ORIGIN_NAME, ...RECORDS].some((name) => existsSync(join(directory, name))) ||
    names.some((name) => isUnexportedCopy(name) || isKeyDocument(name)) ||
    (await ownIgnorePatterns(directory)).includes('lock/') ||
    (await isInOwnersFile(directory, PREVIOUS_PATTERN)) ||
    (names.includes('.gitignore') && (await ownIgnorePatterns(join(directory, 'documents'))).length > 0)
  );
}

/**
 * Adds git ignore rules for a cluster directory's existing files, in case it was moved or an earlier release wrote
 * them. Never fails.
 */
export async function renewGitRules(directory: string, bundle: Bundle): Promise<void> {
  const names = await readdir(join(directory, 'documents')).catch(() => []);
  const own = names.filter(
    (name) => isOwnDocument(name) && !(bundle.isEncrypted && name === ENCRYPTION_PATCH_DOCUMENT),
  );
  const further = own.map((name) => join('documents', name));
  await addStoreRules(directory, bundle, further).catch(() => undefined);
  if (hasRecord(directory)) await guardRecords(directory, bundle);
  if (bundle.isEncrypted) await letIntoGit(directory, join(directory, bundle.bundleName));
}
