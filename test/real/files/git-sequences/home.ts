import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { expect } from 'vitest';
import { run } from '../../../support/run.ts';
import { aSopsUser } from '../../../support/sops.ts';

const owner = await aSopsUser();
const PLAIN_KEY = /key(-data)?"?: "?LS0t/;
const runsIchor = (line: string) => /\bichor /.test(line);

/** Where the shell lines of a sequence run, and the variables that they get besides those of {@link aHome}. */
export interface Place {
  readonly home: string;
  readonly env: Readonly<Record<string, string>>;
}

/**
 * An owner's home directory with one cluster directory, `$DIR`, and at most one repository. Each line runs at the top
 * of the work tree, or in the home directory if there is none yet.
 */
export function aHome({ home, env }: Place) {
  const find = (pattern: string) => globSync(pattern, { cwd: home }).map((path) => join(home, path));
  const bundle = () => find('**/secrets.yaml')[0];
  const hasRepository = () => find('**/.{git,dotfiles}').length > 0;
  let printed = '';

  async function sh(line: string): Promise<string> {
    // A linked work tree sorts before `repo`.
    const cwd = dirname(find('**/.git').sort()[0] ?? join(home, '.git'));
    const bare = existsSync(join(home, '.dotfiles')) ? '--git-dir="$HOME/.dotfiles" --work-tree="$HOME"' : '';
    const script = `git() { command git ${bare} -c user.name=t -c user.email=t@example.com "$@"; }
      ichor() { "$NODE" "$ICHOR" "$@"; }
      ${line}`;
    const variables = { HOME: home, DIR: dirname(bundle() ?? '.'), NODE: process.execPath, TO: owner.recipient };
    const result = await run('sh', ['-ec', script], { cwd, env: { ...owner.env, ...env, ...variables } });
    expect(result.code, `${line}\n${result.stderr}`).toBe(0);
    if (runsIchor(line)) printed += result.stdout + result.stderr;
    return result.stdout;
  }

  // Ichor's records are meant to change.
  const changes = async () => (hasRepository() ? sh('git diff -- ":!*audit.jsonl"') : '');

  return {
    async follow(lines: readonly string[]): Promise<void> {
      for (const line of lines) {
        const before = runsIchor(line) ? await changes() : undefined;
        await sh(line);
        if (before !== undefined) expect(await changes(), `a tracked file changed in: ${line}`).toBe(before);
      }
    },

    /** Lets git stage all that it can, and then checks the keys. */
    async judge(): Promise<void> {
      const objects = await sh('git add -A; git cat-file --batch-all-objects --batch');
      // The tag marks a bundle that the owner has committed by force.
      const leaked = await sh('git cat-file blob leaked || true');
      expect(PLAIN_KEY.test(objects.replace(leaked, '')), 'git holds a plain key').toBe(false);
      expect(objects.includes('.db.age\0'), 'git holds an etcd backup').toBe(false);
      expect(await sh('git ls-files'), 'git stages an etcd backup').not.toMatch(/\.db\.age$/m);
      if (printed.includes('.db.age')) expect(find('**/*.db.age'), 'the etcd backup is gone').toHaveLength(1);
      expect(bundle(), 'the bundle is gone').toBeDefined();
      expect(existsSync(join(dirname(bundle()), 'talosconfig')), 'the talosconfig is gone').toBe(true);

      const isSealed = readFileSync(bundle(), 'utf8').includes('ENC[');
      for (const name of [...find('**/*-export-*.age'), ...(isSealed ? [bundle()] : [])].map((path) => basename(path)))
        if (!(await sh('git ls-files')).includes(name))
          expect(printed, `${name} is hidden without a warning`).toMatch(new RegExp(`git ignores .*${name}`));
    },
  };
}
