import { existsSync, globSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join, matchesGlob } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { COMMANDS } from '../../../internal/cli/commands/index.ts';
import { aLab, CURRENT } from '../../real/compatibility/released-lab.ts';
import { describeReal } from '../../support/real.ts';
import { output, run } from '../../support/run.ts';

const MANUAL = readFileSync(new URL('../../../docs/reference/cluster-folder.md', import.meta.url), 'utf8');

/** The names in the manual's table of files to commit, as patterns. */
const FIT_TO_COMMIT = (/You can commit these files:\n\n(.*?)\n\n/s.exec(MANUAL)?.[1] ?? '')
  .split('\n')
  .flatMap((row) => row.split('|')[1]?.match(/(?<=`)[^`, ]+(?=`)/g) ?? [])
  .map((name) => name.replace(/NAME|TIME/, '*'));

/** A life of a plain cluster directory, with the exit code of each command. `BACKUP` is the name of a backup. */
const LIFE: readonly (readonly [line: string, code?: number])[] = [
  ['cluster import --talosconfig ../../lab/talosconfig'],
  ['cluster credentials'],
  ['etcd backup now'],
  ['cluster verify --only before,after'],
  ['etcd backup decrypt BACKUP --to snapshot.db'],
  ['cluster rotate-ca --ca talos --yes --settle 1s', 5],
  ['operation pause'],
  ['operation resume'],
  ['operation join-config --from ../../lab/lab/w1.yaml --to joining.yaml'],
  ['operation abort --yes'],
  ['cluster rotate-key --yes --settle 1s'],
  ['cluster rotate --only talos,talos-token --compromised --yes --follow --settle 1s'],
  ['operation report'],
  ['config apply --yes'],
  ['etcd reencrypt'],
  ['cluster bundle-export'],
  ['cluster bundle-export --format terraform-json'],
  ['cluster bundle-export --format talosctl --to saved.yaml'],
  ['etcd backup delete BACKUP'],
  ['cluster status'],
];

/** The commands that write no file of their own into a cluster directory. A new command goes here or into `LIFE`. */
const ELSEWHERE =
  /^(cluster (clients|access|register)|operation (list|get|explain|retire-node)|etcd backup list|policy|seed|controller|lab|ui|version|completion|exit-codes)\b/;

/** Without the host's own ignore rules, which could hide a file. */
const GIT_ENV = { GIT_CONFIG_GLOBAL: '/dev/null', GIT_CONFIG_NOSYSTEM: '1' };

/** An owner with a lab and the cluster directory `infra/prod`. `infra` is a work tree, or becomes one later. */
async function anOwner(isInGit: boolean) {
  const lab = await aLab();
  const home = dirname(lab.directory);
  const at = (...names: string[]) => join(home, 'infra', ...names);
  const repository = isInGit ? at('.git') : join(home, 'later.git');
  const git = (...args: string[]) =>
    output('git', ['--git-dir', repository, '--work-tree', at(), ...args], { cwd: at(), env: GIT_ENV });
  const backups = () => globSync('**/*.db.age', { cwd: at('prod') });
  mkdirSync(at('prod'), { recursive: true });
  await git('init', '-q');
  return {
    lab,
    at,
    git,
    backups,
    async ichor(line: string, code = 0): Promise<string> {
      const backup = /etcd-\d.*(?=\.db\.age)/.exec(backups().join('\n'))?.[0] ?? '';
      const args = [CURRENT, ...line.replace('BACKUP', backup).split(' '), '--dir', '.'];
      const env = { HOME: home, KUBECONFIG: undefined, TALOSCONFIG: undefined };
      const result = await run(process.execPath, args, { cwd: at('prod'), env });
      expect(result.code, `${line}\n${result.stdout}${result.stderr}`).toBe(code);
      return result.stdout;
    },
    /** What git would stage or clean after a rename of the directory, and the manual does not allow. */
    async unfit(): Promise<string[]> {
      renameSync(at('prod'), at('renamed'));
      const listed = await git('ls-files', '--others', '--exclude-standard').finally(() =>
        renameSync(at('renamed'), at('prod')),
      );
      const names = listed.split('\n').flatMap((name) => (name === '' ? [] : name.replace('renamed/', '')));
      return names.filter((name) => !FIT_TO_COMMIT.some((pattern) => matchesGlob(name, pattern)));
    },
  };
}

describeReal('what git may stage in a cluster directory', { programs: ['git'] }, () => {
  it('is tested for every command that writes there', () => {
    const untested = COMMANDS.map(({ path }) => path.join(' ')).filter(
      (name) => !ELSEWHERE.test(name) && !LIFE.some(([line]) => `${line} `.startsWith(`${name} `)),
    );

    expect(untested).toEqual([]);
  });

  it.concurrent.for([
    ['in a work tree', true],
    ['that joins a repository later', false],
  ] as const)('is fit to commit after each command, in a directory %s', { timeout: 900_000 }, async ([, isInGit]) => {
    const owner = await anOwner(isInGit);
    await using _lab = owner.lab;

    for (const [line, code] of LIFE) {
      await owner.ichor(line, code);
      expect(await owner.unfit(), line).toEqual([]);
    }

    writeFileSync(owner.at('prod/backups/mine.db.age'), '');
    const listed = await owner.git('ls-files', '--others', '--exclude-standard');
    for (const name of [/lane-.*\/report\.md/, /lane-.*\/report\.json/, /mine\.db\.age/]) expect(listed).toMatch(name);
  });

  describe('that has the backups of an earlier release', () => {
    let owner: Awaited<ReturnType<typeof anOwner>>;
    const snapshots = async (...args: string[]) =>
      (await owner.git('ls-files', ...args)).match(/^.*\.db\.age$/gm) ?? [];
    beforeAll(async () => {
      owner = await anOwner(true);
      await owner.ichor('cluster import --talosconfig ../../lab/talosconfig');
      for (const line of ['etcd backup now', 'etcd backup now --backup-dir ../beside']) await owner.ichor(line);
      await owner.ichor('cluster verify --only before,after --reports deep/down');
    });
    afterAll(() => owner?.lab[Symbol.asyncDispose]());

    function forgetRules(): void {
      const folders = ['prod', 'prod/backups', 'prod/deep/down', 'beside'];
      for (const path of ['.git/info/exclude', ...folders.map((folder) => `${folder}/.gitignore`)].map((name) =>
        owner.at(name),
      ))
        if (existsSync(path)) writeFileSync(path, readFileSync(path, 'utf8').replaceAll(/^.*\.db\.age\n/gm, ''));
    }

    it('has no backup once the status has run', async () => {
      forgetRules();
      expect(await snapshots('--others', '--exclude-standard')).toHaveLength(3);

      expect(await owner.ichor('cluster status')).not.toContain('git tracks');

      expect(await snapshots('--others', '--exclude-standard')).toEqual([]);
    });

    it('warns of a backup that stays visible to git', async () => {
      const rules = owner.at('beside/.gitignore');
      const before = readFileSync(rules, 'utf8');
      writeFileSync(rules, `${before}!*.age\n`);

      const status = await owner.ichor('cluster status').finally(() => writeFileSync(rules, before));

      expect(status.match(/(?<=git does not ignore the etcd backup ).*?beside/g)).toHaveLength(1);
    });

    it('keeps a tracked backup, of which the status warns', async () => {
      forgetRules();
      await owner.git('add', '-A');
      const tracked = await snapshots();

      const status = await owner.ichor('cluster status');

      expect([tracked.length, await snapshots()]).toEqual([3, tracked]);
      for (const name of tracked)
        expect(status).toMatch(new RegExp(`Warning: git tracks .*${name.replace('prod/', '')}`));
    });
  });
});
