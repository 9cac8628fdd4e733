import { ask, type GitFailure, listFiles } from './git.ts';

/** A file that git tracks, or that `git add -A` would stage. */
export interface ListedFile {
  /** Its path below the folder that was listed. */
  readonly name: string;
  /** The ID of its content in the index. Absent if it is untracked. */
  readonly blob?: string;
  /** Whether git confirms that the index has what is on disk. */
  readonly isUnchanged: boolean;
}

/** What git sees below a folder. */
export interface GitListing {
  readonly files: readonly ListedFile[];
  /** The submodules and other repositories, whose files git does not list. */
  readonly repositories: readonly string[];
}

const INDEX_ENTRY = /^(.) (\d+) (\w+) \d\t(.*)$/s;
const [SUBMODULE_MODE, LINK_MODE] = ['160000', '120000'];

/** Lists everything below `folder` that git does not ignore, or only these `names`. Empty outside a work tree. */
export async function listedByGit(folder: string, names: readonly string[] = []): Promise<GitListing | GitFailure> {
  const options = ['-v', '--stage', '--cached', '--modified', '--others', '--exclude-standard'];
  const pathspecs = names.map((name) => `:(literal)${name}`);
  const lines = await listFiles(folder, pathspecs, options);
  if ('gitError' in lines) return lines;
  const files = new Map<string, ListedFile>();
  const repositories = new Set<string>();
  for (const line of lines) {
    // A changed file has a second line, which replaces its first.
    const [, tag, mode, blob, name = line.slice(2)] = INDEX_ENTRY.exec(line.startsWith('?') ? '' : line) ?? [];
    if (mode === SUBMODULE_MODE || name.endsWith('/')) repositories.add(name.replace(/\/$/, ''));
    else if (mode !== LINK_MODE) files.set(name, { name, ...(blob && { blob }), isUnchanged: tag === 'H' });
  }
  return { files: [...files.values()], repositories: [...repositories] };
}

/** The top of the work tree that has the one at `top` as a submodule, if there is one. */
export async function superprojectOf(top: string): Promise<string | undefined> {
  return (await ask(top, 'rev-parse', '--show-superproject-working-tree'))?.replace(/\n$/, '') || undefined;
}
