import { dirname, join, relative } from 'node:path';
import type { SopsGaps } from '../../../pkg/bundle/sops/coverage.ts';
import { gitPattern, shellQuote } from '../../../pkg/files/index.ts';

/** A file whose keys a commit would store unencrypted. */
export interface TrackedFile {
  readonly path: string;
  /** Set if git could not say whether it tracks the file. */
  readonly gitError?: string;
  /** Whether git would ignore the file once it is untracked. */
  readonly hasIgnoreRule?: boolean;
  /** The nearest folder above it that exists. Default: its own. */
  readonly folder?: string;
  /** Set for a SOPS file. */
  readonly gaps?: SopsGaps | undefined;
}

/** Says how git holds the keys of these files, as a clause. */
export function trackedProblem(files: readonly TrackedFile[], nameOf: (path: string) => string = String): string {
  const names = (some: readonly TrackedFile[]): string => some.map(({ path }) => nameOf(path)).join(', ');
  const plain = files.filter(({ gitError, gaps }) => gitError === undefined && gaps === undefined);
  const failed = files.filter(({ gitError }) => gitError !== undefined);
  const partly = files.flatMap(({ path, gitError, gaps }) => {
    if (gaps === undefined) return [];
    const file = gitError === undefined ? `git tracks ${nameOf(path)}, whose` : `in ${nameOf(path)}, the`;
    return `${file} ${gapsClause(gaps)}`;
  });
  return [
    ...(plain.length > 0 ? [`git tracks ${names(plain)} in plain text`] : []),
    ...(failed.length > 0 ? [`git may track ${names(failed)}, and failed when asked ("${failed[0]?.gitError}")`] : []),
    ...partly,
  ].join(', and ');
}

/** Says what a SOPS file leaves unencrypted. It follows a word such as "its". */
export function gapsClause({ rule, fields }: SopsGaps): string {
  return `SOPS rule (${rule}) leaves ${fields.join(', ')} unencrypted`;
}

/** The way out if git has failed for one of these files. */
export function mendGitAdvice(files: readonly TrackedFile[], then: string): string | undefined {
  if (files.every(({ gitError }) => gitError === undefined)) return undefined;
  return `Install git or fix its error, so that git status works in that work tree, and then ${then}.`;
}

/**
 * How to untrack files. Until the removal is committed, git stash still saves such a file, and restores it as a tracked
 * one. Until it is pushed, a rebase deletes the file.
 */
export function untrackAdvice(files: readonly TrackedFile[], then: string, bundlePath?: string): string {
  const them = files.length === 1 ? 'it' : 'them';
  const steps = `commit and push the removal, and then ${then}.`;
  const how = files.every(({ gaps }) => gaps !== undefined)
    ? 'under a SOPS rule for every value'
    : 'with a git filter such as git-crypt';
  const advice = files.some(({ path }) => path === bundlePath)
    ? `Untrack ${them}, ${steps} An untracked bundle needs another lasting copy, such as an export.`
    : `Encrypt ${them} ${how}, and add ${them} again. Otherwise untrack ${them}, ${steps}`;
  return `${advice} Run: ${untrackCommand(files)}`;
}

/** Without an ignore rule, `git add -A` would undo the removal. One in the file's own folder overrides every other. */
export function untrackCommand(files: readonly TrackedFile[]): string {
  return [...byFolder(files)]
    .flatMap(([folder, each]) => {
      const names = each.map(({ path }) => shellQuote(relative(folder, path)));
      const unruled = each.filter(({ hasIgnoreRule }) => !hasIgnoreRule);
      const removal = `git -C ${shellQuote(folder)} rm --cached -- ${names.join(' ')}`;
      return unruled.length === 0 ? removal : [removal, ignoreCommand(unruled)];
    })
    .join(' && ');
}

/** Adds each file to the end of its folder's `.gitignore`. */
export function ignoreCommand(files: readonly TrackedFile[]): string {
  return [...byFolder(files)]
    .map(([folder, each]) => {
      const rules = each.map(({ path }) => shellQuote(`/${gitPattern(relative(folder, path))}`));
      return `printf '\\n%s\\n' ${rules.join(' ')} >> ${shellQuote(join(folder, '.gitignore'))}`;
    })
    .join(' && ');
}

function byFolder(files: readonly TrackedFile[]): Map<string, TrackedFile[]> {
  return Map.groupBy(files, ({ path, folder }) => folder ?? dirname(path));
}
