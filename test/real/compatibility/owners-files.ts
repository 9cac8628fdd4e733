import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { output, run } from '../../support/run.ts';
import { aLab, CURRENT } from './released-lab.ts';

/** Tests the files of a release that an owner keeps: its git ignore rules and its signed reports. */
export function ownersFiles(released: () => string): void {
  it.concurrent('keeps the ignore rules of an older release, and verifies its signed reports', async () => {
    await using lab = await aLab();
    const cwd = join(lab.directory, '../prod');
    const ichor = (program: string, line: string) => output(process.execPath, [program, ...line.split(' ')], { cwd });
    const git = (...args: string[]) => output('git', args, { cwd });
    const imported = await lab.ask(released(), 'cluster import --dir ../prod --talosconfig talosconfig');
    expect(imported.code, imported.stderr).toBe(0);
    await ichor(released(), 'cluster rotate --only talos-token --yes --settle 1s');

    for (const format of ['json', 'html']) {
      const path = join(cwd, `../report.${format}`);
      writeFileSync(path, await ichor(released(), `operation report --format ${format}`));
      const verify = () => run(process.execPath, [CURRENT, 'operation', 'report', '--verify', path], { cwd });
      expect(await verify()).toMatchObject({ code: 0 });
      writeFileSync(path, readFileSync(path, 'utf8').replace('cp1', 'cp2'));
      expect((await verify()).code).not.toBe(0);
    }

    await git('init', '-q');
    appendFileSync(join(cwd, '.gitignore'), 'worker.yaml\n');
    writeFileSync(join(cwd, 'worker.yaml'), 'keys');
    await ichor(CURRENT, 'cluster status');
    await git('add', '-A');

    expect((await git('ls-files')).split('\n')).toContain('.gitignore');
    const ignored = await git('ls-files', '--others', '--ignored', '--exclude-standard');
    for (const name of [/^secrets\.yaml$/m, /^talosconfig$/m, /^worker\.yaml$/m, /^documents\/unexported\./m])
      expect(ignored).toMatch(name);
    await ichor(CURRENT, 'cluster bundle-export');
    expect(await git('ls-files', '--others', '--modified', '--exclude-standard')).not.toMatch(/-export-|gitignore/);
  }, 900_000);
}
