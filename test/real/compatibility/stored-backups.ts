import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { output } from '../../support/run.ts';
import { aLab, CURRENT } from './released-lab.ts';

/** Tests a backup that a release took outside git, and whose key that release has since retired. */
export function storedBackups(released: () => string): void {
  it.concurrent('decrypts a backup of an older release, and keeps it out of a later repository', async () => {
    await using lab = await aLab();
    const cwd = join(lab.directory, '../prod');
    const ichor = (program: string, line: string) => output(process.execPath, [program, ...line.split(' ')], { cwd });
    const git = (...args: string[]) => output('git', args, { cwd });
    const imported = await lab.ask(released(), 'cluster import --dir ../prod --talosconfig talosconfig');
    expect(imported.code, imported.stderr).toBe(0);
    const name = /"name": "([^"]+)"/.exec(await ichor(released(), 'etcd backup now -o json'))?.[1];
    await ichor(released(), `etcd backup decrypt ${name} --to ../theirs.db`);
    await ichor(released(), 'cluster rotate --only cluster-identity --yes --settle 1s');

    await ichor(CURRENT, `etcd backup decrypt ${name} --to ../ours.db`);
    await git('init', '-q');
    await ichor(CURRENT, 'cluster status');

    expect(readFileSync(join(cwd, '../ours.db')).equals(readFileSync(join(cwd, '../theirs.db')))).toBe(true);
    expect(await git('ls-files', '--others', '--ignored', '--exclude-standard')).toMatch(/\.db\.age$/m);
    expect(await git('ls-files', '--others', '--exclude-standard')).not.toMatch(/\.db\.age$/m);
  }, 900_000);
}
