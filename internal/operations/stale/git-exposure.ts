import { dirname, join, relative } from 'node:path';
import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  gitTopOf,
  hasOwnersIgnoreRules,
  isIgnoredByGit,
  shellQuote,
  trackingOf,
  visibleToGit,
} from '../../../pkg/files/index.ts';

/** Why `git add` would stage a file. */
export type Exposure = 'tracked' | 'not ignored';

/** The files that `git add` would stage. They may be in several work trees. */
export async function exposuresOf(paths: readonly string[]): Promise<Map<string, Exposure>> {
  const tops = await Promise.all(paths.map((path) => gitTopOf(dirname(path)).catch(() => undefined)));
  const exposures = new Map<string, Exposure>();
  for (const [top, files] of Map.groupBy(paths, (_, index) => tops[index])) {
    if (top === undefined) continue;
    const names = files.map((path) => relative(top, path));
    const visible = await visibleToGit(top, names);
    for (const path of files.filter((each) => visible.includes(relative(top, each))))
      exposures.set(path, (await trackingOf(path)) === false ? 'not ignored' : 'tracked');
  }
  return exposures;
}

/** What to do before the new keys are written to plain files that git would stage. */
export function exposureAdvice(exposure: Exposure, files: 'it' | 'them'): string {
  const [fact, step] =
    exposure === 'tracked'
      ? [`Git tracks ${files}`, `untrack ${files} (git rm --cached) and add ${files} to .gitignore`]
      : [`Git does not ignore ${files}`, `add ${files} to .gitignore`];
  return `${fact}, so you could commit the new keys. Unless a git filter encrypts ${files}, first ${step}.`;
}

/** Says what a commit of an operation's records would reveal. They hold no key, so Ichor lets git track them. */
export async function recordsWarning(
  directory: string,
  { name }: Pick<TalosOperation['metadata'], 'name'>,
): Promise<string[]> {
  const visible = await visibleToGit(directory, [`operations/${name}.yaml`, 'audit.jsonl']);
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
