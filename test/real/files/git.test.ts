import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { credentialFiles } from '../../../internal/operations/handoff/credential-files.ts';
import { type EmbeddedStore, openEmbeddedStore } from '../../../internal/store/index.ts';
import { bundleFingerprint, createRotationRecord } from '../../../pkg/bundle/index.ts';
import { aNewCa, bundleFixture } from '../../builders/bundle.ts';
import { folderOf } from '../../support/folder.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';

const IDENTITY = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];

/** Leaves every kind of secret file in a new cluster directory. */
async function writeSecrets(directory: string, gitignore?: string): Promise<EmbeddedStore> {
  mkdirSync(directory);
  if (gitignore) writeFileSync(join(directory, '.gitignore'), gitignore);
  writeFileSync(join(directory, 'secrets.yaml'), bundleFixture('secrets-v1.14.txt'));
  const store = await openEmbeddedStore({ directory });
  await store.acquireLock({ purpose: 'a test' });
  const { bundle } = await store.readBundle();
  const record = createRotationRecord(bundle, { etcd: await aNewCa('etcd') });
  await store.writeRecord(record);
  await store.replaceBundle(bundleFingerprint(bundle), record.targets);
  for (const name of ['keyrotation.yaml', 'retired-keys.yaml']) await store.writeDocument(name, 'secret: key');
  const files = credentialFiles(directory);
  for (const key of ['first', 'second', 'third']) {
    await files.take();
    await files.offer({ talosconfig: key, kubeconfig: key });
  }
  writeFileSync(join(directory, 'documents', '.retired-keys.yaml.0123456789abcdef.tmp'), 'left by a killed process');
  return store;
}

describeReal('unencrypted key files in a git repository', { programs: ['git'] }, () => {
  it.each(['main', 'linked'])('are skipped by `git add` in the %s work tree, unlike user files', async (tree) => {
    await using folder = await folderOf({});
    const git = (where: string, ...args: string[]) =>
      output('git', [...IDENTITY, ...args], { cwd: join(folder.path, where) });
    await git('.', 'init', 'main');
    await git('main', 'commit', '--allow-empty', '-m', 'start');
    await git('main', 'worktree', 'add', '../linked');
    const directory = join(folder.path, tree, '#prod [eu] *');

    await writeSecrets(directory);
    writeFileSync(join(directory, 'documents', 'mine.yaml'), 'a: 1');
    await git(tree, 'add', '-A');

    expect((await git(tree, 'ls-files')).trim()).toBe('#prod [eu] */documents/mine.yaml');
  });

  const OWN_RULES = 'secrets.yaml\ntalosconfig\nkubeconfig\n';

  async function aWorkplace() {
    const folder = await folderOf({});
    onTestFinished(() => folder[Symbol.asyncDispose]());
    const at = (...names: string[]) => join(folder.path, ...names);
    const git = (...args: string[]) => output('git', [...IDENTITY, ...args], { cwd: folder.path });
    // The locks hold no keys.
    const staged = async () =>
      (await git('add', '-A').then(() => git('ls-files')))
        .split('\n')
        .filter((name) => name !== '' && !name.includes('/lock/'));
    return { at, git, staged };
  }

  it.each([
    ['is renamed', undefined],
    ['is renamed', OWN_RULES],
    ['joins git later', undefined],
    ['joins git later', OWN_RULES],
  ])('are skipped by `git add` if their folder %s (own rules: %j)', async (mishap, rules) => {
    const { at, git, staged } = await aWorkplace();
    if (mishap === 'is renamed') await git('init');
    await writeSecrets(at('prod'), rules);
    for (const name of ['audit.jsonl', 'documents/mine.yaml']) writeFileSync(at('prod', name), '');

    renameSync(at('prod'), at('new'));
    await git('init');

    expect(await staged()).toEqual([
      ...(rules ? ['new/.gitignore'] : []),
      'new/audit.jsonl',
      'new/documents/mine.yaml',
    ]);
    if (rules && mishap === 'is renamed') expect(readFileSync(at('new/.gitignore'), 'utf8')).toBe(rules);
  });

  it('get their rules when Ichor opens a directory of an earlier release', async () => {
    const { at, git, staged } = await aWorkplace();
    await writeSecrets(at('prod'));
    for (const name of ['prod/.gitignore', 'prod/documents/.gitignore']) rmSync(at(name));

    const store = await openEmbeddedStore({ directory: at('prod') });
    await git('init');

    expect(await staged()).toEqual([]);
    expect(await store.kept.copies()).toMatchObject([{ state: 'current' }]);
  });

  it("hide the owner's rotation.yaml only until the last rotation ends, even after a rename", async () => {
    const { at, git, staged } = await aWorkplace();
    await git('init');
    for (const name of ['a', 'b']) await (await writeSecrets(at(name), OWN_RULES)).releaseLock();
    writeFileSync(at('rotation.yaml'), 'kind: TalosOperation');

    for (const name of ['a', 'b']) {
      renameSync(at(name), at(`${name}2`));
      expect((await staged()).filter((file) => !file.endsWith('.gitignore'))).toEqual([]);
      const store = await openEmbeddedStore({ directory: at(`${name}2`) });
      await store.acquireLock({ purpose: 'a test' });
      await store.removeRecord();
      await store.removeDocument('keyrotation.yaml');
      await store.releaseLock();
    }

    expect(await staged()).toContain('rotation.yaml');
  });

  it('get no rules through a .gitignore that is a link', async () => {
    const { at } = await aWorkplace();
    writeFileSync(at('other'), '');
    symlinkSync(at('other'), at('.gitignore'));

    await credentialFiles(at()).offer({ talosconfig: 'key', kubeconfig: 'key' });

    expect(readFileSync(at('other'), 'utf8')).toBe('');
  });

  it('are not written if a negated .gitignore rule would let git track them', async () => {
    await using folder = await folderOf({});
    await output('git', ['init'], { cwd: folder.path });

    await expect(writeSecrets(join(folder.path, 'prod'), '!*.yaml\n')).rejects.toThrow(
      'rotation.yaml: would hold plain private keys',
    );

    expect(existsSync(join(folder.path, 'prod', 'rotation.yaml'))).toBe(false);
    expect(readFileSync(join(folder.path, 'prod', '.gitignore'), 'utf8')).toBe('!*.yaml\n');
  });
});
