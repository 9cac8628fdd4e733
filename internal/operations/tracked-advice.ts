import { relative, sep } from 'node:path';
import { adviceText } from '../../api/v1alpha1/index.ts';
import type { BundleDocument } from '../../pkg/bundle/index.ts';
import { printable } from '../rotation/clients/printable.ts';
import { fix } from '../rotation/remedies/remedy.ts';
import {
  gapsClause,
  ignoreCommand,
  mendGitAdvice,
  type TrackedFile,
  trackedProblem,
  untrackAdvice,
  untrackCommand,
} from '../store/directory/tracked-text.ts';
import type { ClusterStore } from '../store/index.ts';
import type { KeysInGit } from './stale/keys-in-git.ts';
import { encryptAgainCommand, encryptCommand } from './stale/sops-commands.ts';
import { ruleToAdd, sopsRuleOf } from './stale/sops-rule.ts';

type Store = Pick<ClusterStore, 'directory' | 'kept' | 'readBundle'>;

/** Words the result of a search for the current keys. Files in `directory` are named without it. */
export async function keysInGitLines(
  store: Store,
  { tracked, unignored, incomplete }: KeysInGit,
  directory: string,
): Promise<{ readonly tracked: string[]; readonly others: string[] }> {
  const nameOf = (path: string): string =>
    printable(path.startsWith(directory + sep) ? relative(directory, path) : path, Number.POSITIVE_INFINITY);
  return {
    tracked: tracked.length > 0 ? [await trackedLine(store, tracked, nameOf)] : [],
    others: [
      ...(unignored.length > 0 ? [unignoredLine(unignored, nameOf)] : []),
      ...incomplete.map(
        (folder) => `Ichor could not search every file in ${folder}, so git may have current keys in others.`,
      ),
    ],
  };
}

async function trackedLine(
  store: Store,
  files: readonly TrackedFile[],
  nameOf: (path: string) => string,
): Promise<string> {
  const plain = files.filter(({ gaps, gitError }) => gaps === undefined && gitError === undefined);
  const others = files.filter((file) => !plain.includes(file));
  const names = plain.map(({ path }) => nameOf(path)).join(', ');
  const problem = [
    ...(plain.length > 0 ? [`git tracks ${names} with current keys in plain text`] : []),
    ...(others.length > 0 ? [trackedProblem(others, nameOf)] : []),
  ].join(', and ');
  const ways = await waysOutOfGit(store, files, 'check whether an earlier commit has these keys');
  return `${problem}. ${adviceText({ reason: 'BundleUnavailable', remedies: ways.map((way) => fix(way)) })}`;
}

function unignoredLine(files: readonly TrackedFile[], nameOf: (path: string) => string): string {
  const names = files.map(({ path, gaps }) => nameOf(path) + (gaps ? ` (its ${gapsClause(gaps)})` : ''));
  const them = files.length === 1 ? 'it' : 'them';
  return `git would add ${names.join(', ')} with current keys in plain text. Before you commit, encrypt ${them}, or have git ignore ${them}: ${ignoreCommand(files)}`;
}

/** The ways to keep the keys of tracked files out of git, best first. Each is enough for all the files. */
export async function waysOutOfGit(
  store: Store,
  files: readonly TrackedFile[],
  then: string,
): Promise<[string, ...string[]]> {
  const bundle = files.find(({ path }) => path === store.kept?.bundlePath);
  const others = files.filter((file) => file !== bundle);
  const encrypting = bundle && (await encryptAdvice(await store.readBundle(), bundle, others, then));
  const mending = mendGitAdvice(files, then);
  // Without git, the other files cannot be untracked.
  if (mending !== undefined) return encrypting && others.length === 0 ? [encrypting, mending] : [mending];
  const untracking = untrackAdvice(files, then, bundle?.path);
  return encrypting ? [encrypting, untracking] : [untracking];
}

/** How to encrypt every key of a bundle that is plain, or whose SOPS rule leaves some out. */
export async function encryptAdvice(
  document: BundleDocument,
  { path, gaps }: TrackedFile,
  others: readonly TrackedFile[],
  then: string,
): Promise<string> {
  const untrack = others.length > 0 ? [untrackCommand(others)] : [];
  const rest = `${others.length > 0 ? ', untrack the other files' : ''}, commit and push, and then ${then}.`;
  // Git's index may still have the plain bundle.
  if (document.encrypted && gaps === undefined) return [`Add the encrypted bundle${rest}`, ...untrack].join(' Run: ');
  const found = await sopsRuleOf(document);
  const rule = found?.groups.flat().length ? found : undefined;
  const lacking = rule && ruleToAdd(rule, document);
  if (lacking !== undefined) return `Encrypt the bundle. ${lacking}`;
  if (gaps === undefined)
    return `Encrypt the bundle${rest} Run: ${[encryptCommand(path, rule?.config), ...untrack].join(' && ')}`;
  if (rule !== undefined)
    return `Encrypt the bundle again${rest} Run: ${[encryptAgainCommand(path, rule), ...untrack].join(' && ')}`;
  return `First give the bundle a rule in ${found?.config ?? '.sops.yaml'} that lists its recipients and has no ${gaps.rule.split(':')[0]}. Then repeat this command, which says how to encrypt the bundle again.`;
}
