import { dirname, join, relative } from 'node:path';
import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  gitTopOf,
  hasOwnersIgnoreRules,
  isIgnoredByGit,
  shellQuote,
  stageableByGit,
  trackingOf,
} from '../../../pkg/files/index.ts';

/** Why `git add` would stage a file. It is `unknown` if git has failed. */
export type Exposure = 'tracked' | 'not ignored' | 'unknown';

/** The files that `git add` would stage. They may be in several work trees. */
export async function exposuresOf(paths: readonly string[]): Promise<Map<string, Exposure>> {
  const tops = await Promise.all(paths.map((path) => topOf(dirname(path)).catch(() => undefined)));
  const exposures = new Map<string, Exposure>();
  for (const [top, files] of Map.groupBy(paths, (_, index) => tops[index])) {
    if (top === undefined) continue;
    const names = files.map((path) => relative(top, path));
    const visible = await stageableByGit(top, names);
    for (const path of files) {
      if ('gitError' in visible) exposures.set(path, 'unknown');
      else if (visible.includes(relative(top, path)))
        exposures.set(path, (await trackingOf(path)) === false ? 'not ignored' : 'tracked');
    }
  }
  return exposures;
}

/** A repository that is closed to this user has no known top, and git then fails in the folder itself. */
async function topOf(folder: string): Promise<string> {
  return (await gitTopOf(folder)) ?? folder;
}

/** What to do before the new keys are written to plain files that git would stage. */
export function exposureAdvice(exposure: Exposure, files: 'it' | 'them'): string {
  const [fact, step] = {
    tracked: [`Git tracks ${files}`, `untrack ${files} (git rm --cached) and add ${files} to .gitignore`],
    'not ignored': [`Git does not ignore ${files}`, `add ${files} to .gitignore`],
    unknown: [`Git failed when asked, and may track ${files}`, `check that git ignores ${files}`],
  }[exposure];
  return `${fact}, so you could commit the new keys. Unless a git filter encrypts ${files}, first ${step}.`;
}

/** Says what a commit of an operation's records would reveal. They hold no key, so Ichor lets git track them. */
export async function recordsWarning(
  directory: string,
  { name }: Pick<TalosOperation['metadata'], 'name'>,
): Promise<string[]> {
  const names = [`operations/${name}.yaml`, 'audit.jsonl'];
  const answer = await stageableByGit(directory, names);
  const visible = 'gitError' in answer ? names : answer;
  if (visible.length === 0) return [];
  return [
    `Read ${visible.join(' and ')} before you push to a public repository. Ichor's records hold no keys, but can name nodes, workloads, users and their addresses.`,
  ];
}

/** Warns if the owner has added a rule to a `.gitignore` that ignores itself, in a folder that a clone can get. */
export async function hiddenRulesWarning(directory: string): Promise<string[]> {
  const isHidden = (await hasOwnersIgnoreRules(directory)) && (await isIgnoredByGit(directory, '.gitignore'));
  if (!isHidden || (await isIgnoredByGit(directory, '.'))) return [];
  return [
    `git ignores ${join(directory, '.gitignore')}, so no clone gets the rules that you added to it. To commit it, run: git -C ${shellQuote(directory)} add -f .gitignore`,
  ];
}
