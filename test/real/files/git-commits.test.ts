import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { writeDefaultExport } from '../../../internal/operations/export/export-file.ts';
import { backUpUserFile, writeKeyFile } from '../../../internal/operations/handoff/private-file.ts';
import { createClusterDirectory } from '../../../internal/operations/import/create-directory.ts';
import { hiddenRulesWarning } from '../../../internal/operations/stale/git-exposure.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { openBundle } from '../../../pkg/bundle/index.ts';
import { bundleFixture } from '../../builders/bundle.ts';
import { runInProcess } from '../../builders/cli.ts';
import { anOwnersDirectory } from '../../simulation/sample/owners-directory.ts';
import { folderOf } from '../../support/folder.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';
import { aSopsUser } from '../../support/sops.ts';

const owner = await aSopsUser();
const COMMIT = 'git add -A; git -c user.name=t -c user.email=t@example.com commit -qm change';
const ENCRYPT = `sops encrypt -i --age ${owner.recipient} prod/secrets.yaml`;

/** The start of every `.gitignore` of 0.11.0. */
const HIDDEN = `# Created by Ichor, so that these rules move with the directory. To commit them, delete the next line.
/.gitignore
# Added by Ichor: these files may hold private keys.
`;

/** A folder with a newly imported cluster directory, `prod`. */
async function aWorkplace(before = 'true') {
  const folder = await folderOf({});
  onTestFinished(() => folder[Symbol.asyncDispose]());
  const at = (name = '') => join(folder.path, name);
  const sh = (line) => output('sh', ['-ec', line], { cwd: folder.path, env: owner.env });
  await sh(before);
  const document = await openBundle(Buffer.from(bundleFixture('secrets-v1.14.txt')), { path: 'secrets.yaml' });
  await createClusterDirectory(at('prod'), { document, talosconfig: 'key', talosconfigPath: '', origin: undefined });
  return {
    at,
    sh,
    open: () => openEmbeddedStore({ directory: at('prod') }),
    staged: async (top = '.') => (await sh(`cd ${top}; git add -A; git ls-files`)).split('\n').filter(Boolean),
  };
}

describeReal('the files that an owner commits', { programs: ['git', 'sops', 'age'] }, () => {
  it('include the .gitignore of a directory that becomes a repository', async () => {
    const { sh, open } = await aWorkplace();
    await sh('cd prod; git init -q; echo worker.yaml >>.gitignore');
    await open();
    await sh(`cd prod; ${COMMIT}; git clone -q . ../clone`);
    await (await open()).acquireLock({ purpose: 'a test' });

    expect(await sh('cd prod; git status --porcelain')).toBe('');
    expect(await sh('cd clone; touch worker.yaml secrets.yaml; git status --porcelain')).toBe('');
  });

  it.each([
    ['prod', '\n'],
    ['prod', '\r\n'],
    ['.', '\n'],
  ])('include a .gitignore of 0.11.0 at the top of the work tree %s (%j)', async (top, newline) => {
    const { at, sh, open, staged } = await aWorkplace();
    writeFileSync(at(`${top}/.gitignore`), `mine\n${HIDDEN}/lock/\n/key\nworker.yaml\n`.replaceAll('\n', newline));
    await sh(`cd ${top}; git init -q; touch mine key worker.yaml`);
    await open();

    expect(await staged(top)).toEqual(['.gitignore']);
  });

  it.each(['.', 'prod'])('include no key after git clean in %s', async (top) => {
    const { at, sh, open, staged } = await aWorkplace();
    await writeKeyFile(at('prod/saved.yaml'), 'key');
    await sh(`git init -q ${top}`);
    await open();
    await sh(`cd ${top}; git clean -qfd; git clean -qfd`);

    expect(await staged(top)).toEqual([]);
    expect(readdirSync(at('prod'))).toEqual(expect.arrayContaining(['saved.yaml', 'secrets.yaml', 'talosconfig']));
  });

  it.each(['true', 'git init -q', 'git init -q; mkdir prod; echo mine >prod/.gitignore'])(
    'include a bundle that is encrypted before its first use (after: %s)',
    async (before) => {
      const { sh, open, staged } = await aWorkplace(before);
      await sh(`git init -q; ${ENCRYPT}`);
      await open();

      expect((await staged()).filter((name) => name !== 'prod/.gitignore')).toEqual(['prod/secrets.yaml']);
    },
  );

  it('include a file whose rule the owner has deleted again', async () => {
    const { sh, open, staged } = await aWorkplace();
    await sh('git init -q; cp prod/.gitignore rules; echo /patches/ >>prod/.gitignore');
    await sh('mkdir prod/patches; touch prod/patches/a');
    await open();
    await sh('mv rules prod/.gitignore');

    expect(await staged()).toEqual(['prod/patches/a']);
  });

  it.each([false, true])('include no key unnoticed after the .gitignore is lost (used: %s)', async (isUsed) => {
    const { sh, open, staged } = await aWorkplace();
    if (isUsed) await (await open()).acquireLock({ purpose: 'a test' });
    await sh('git init -q; rm prod/.gitignore; git clean -qfd prod/lock');

    const { repairs } = await open();

    if (isUsed) expect(await staged()).toEqual([]);
    else expect(repairs).toEqual([expect.stringContaining('git does not ignore the private keys')]);
  });

  it.each([
    ['this release', 'true'],
    ['an earlier release', "sed -i '/holds plain keys/,+1d' prod/.gitignore"],
  ])("include no key that %s imported outside git, beside the owner's own .gitignore", async (_, line) => {
    const { sh, open, staged } = await aWorkplace('mkdir prod; printf mine >prod/.gitignore');
    await sh(`${line}; touch prod/mine`);
    if (line !== 'true') await open();
    await sh('git init -q');

    expect(await staged()).toEqual(['prod/.gitignore']);
  });

  it.each([
    ['mine', ['prod/.gitignore', 'prod/secrets.yaml']],
    ['/secrets.yaml', ['prod/.gitignore']],
  ])("include an encrypted bundle unless the owner's own rule (%s) hides it", async (rule, expected) => {
    const { sh, open, staged } = await aWorkplace(`mkdir prod; echo ${rule} >prod/.gitignore`);
    await sh(ENCRYPT);
    await open();
    await sh('git init -q');

    expect(await staged()).toEqual(expected);
  });

  it("keep the owner's .gitignore as it is, where Ichor has only read", async () => {
    const { at, sh, open } = await aWorkplace();
    await sh('echo mine >prod/.gitignore');
    await open();

    expect(readFileSync(at('prod/.gitignore'), 'utf8')).toBe('mine\n');
  });

  // A known limit: at the top of a work tree, the rules that git cannot remove are in that repository's `.git`.
  it.each([true, false])('include no key from a former repository only if Ichor ran (ran: %s)', async (hasRun) => {
    const { sh, open, staged } = await aWorkplace();
    await sh('git init -q prod');
    await open();
    await sh('rm -rf prod/.git; git init -q');
    if (hasRun) await open();
    await sh('git clean -qfd');

    expect((await staged()).includes('prod/secrets.yaml')).toBe(!hasRun);
  });

  it('include a .gitignore from which the owner has deleted its own rule', async () => {
    const { sh, open, staged } = await aWorkplace();
    await sh("sed -i '/^.\\.gitignore$/d' prod/.gitignore; git init -q");
    await open();

    expect(await staged()).toEqual(['prod/.gitignore']);
  });

  it("get a warning while a hidden .gitignore has a rule of the owner's, until its command has run", async () => {
    const { at, sh } = await aWorkplace('git init -q');
    await sh('echo worker.yaml >>prod/.gitignore');

    const [warning] = await hiddenRulesWarning(at('prod'));
    await sh(`${warning.split('run: ')[1]}; ${COMMIT}; git clone -q . clone`);

    expect(await hiddenRulesWarning(at('prod'))).toEqual([]);
    expect(await sh('cd clone; touch prod/worker.yaml; git status --porcelain')).toBe('');
  });

  it.each([
    ["a rule that could be Ichor's", "git init -q; printf '/saved.yaml\\r\\n\\r\\n# mine\\n' >>prod/.gitignore"],
    ['a rule outside git', 'echo worker.yaml >>prod/.gitignore'],
    ['a rule in an ignored folder', 'git init -q; echo prod/ >.gitignore; echo worker.yaml >>prod/.gitignore'],
  ])('get no warning for %s', async (_, line) => {
    const { at, sh } = await aWorkplace();
    await sh(line);

    expect(await hiddenRulesWarning(at('prod'))).toEqual([]);
  });

  it('do not include a bundle that is decrypted again', async () => {
    const { sh, open, staged } = await aWorkplace('git init -q');
    await sh(ENCRYPT);
    await open();
    await sh('sops decrypt -i prod/secrets.yaml');
    await open();

    expect(await staged()).toEqual([]);
  });

  it("do not include an encrypted bundle that the owner's own rule excludes, where Ichor has never written", async () => {
    const { sh, open, staged } = await aWorkplace();
    await sh('rm prod/.gitignore prod/talosconfig; git init -q; echo /prod/secrets.yaml >.git/info/exclude');
    await sh(ENCRYPT);
    await open();

    expect(await staged()).toEqual([]);
  });

  it('get a note if a committed rule hides the encrypted bundle', async () => {
    const { at, sh, open, staged } = await aWorkplace();
    await sh(`git init -q; git add -f prod/.gitignore; ${COMMIT}; ${ENCRYPT}`);

    expect((await open()).repairs).toEqual([expect.stringContaining('delete the line /secrets.yaml from')]);
    expect(await sh('git status --porcelain')).toBe('');

    writeFileSync(at('prod/.gitignore'), readFileSync(at('prod/.gitignore'), 'utf8').replace('/secrets.yaml\n', ''));
    expect((await open()).repairs).toEqual([]);
    expect(await staged()).toEqual(['prod/.gitignore', 'prod/secrets.yaml']);
  });

  it('do not include the backup of a merged kubeconfig, even in a renamed folder', async () => {
    const { at, sh, staged } = await aWorkplace('git init -q; mkdir kube; echo key >kube/prod');
    await backUpUserFile(at('kube/prod'));
    await sh('mv kube moved');

    expect(readdirSync(at('moved'))).toEqual(['prod', expect.stringMatching(/^prod\.backup-/)]);
    expect(await staged()).toEqual(['moved/prod']);
  });

  it('include the encrypted export of a TalosCluster, which has no directory', async () => {
    const { at, staged } = await aWorkplace('git init -q');
    const name = 'prod-export-20270101-120000-3fa9c1.yaml.age';
    await writeDefaultExport(at(name), { bytes: Buffer.from('sealed'), encrypted: true }, at('missing'));

    expect(await staged()).toEqual([name]);
  });

  it('include the encrypted exports in another repository, which leave the spare copy', async () => {
    const cluster = await anOwnersDirectory({ openStore: openEmbeddedStore });
    await cluster.rotate('talos-token');
    const { at, staged } = await aWorkplace('git init -q');
    const save = async (...more) =>
      (await runInProcess(['cluster', 'bundle-export', '--dir', cluster.path, ...more], { directory: at() })).stdout;

    expect(await save('--recipient', owner.recipient)).toContain('Ichor keeps its copy');
    expect(cluster.copies()).toHaveLength(1);
    expect(await save()).toContain('git ignores this export, so');
    expect(await save('--recipient', owner.recipient)).not.toContain('git ignores');
    expect(await staged()).toEqual([expect.stringMatching(/\.age$/), expect.stringMatching(/\.age$/)]);

    appendFileSync(at('.git/info/exclude'), '*-export-*\n');
    expect(await save('--recipient', owner.recipient)).toContain('git ignores this export. To commit it, run: git');
  });
});
