import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { credentialFiles } from '../../../internal/operations/handoff/credential-files.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { bundleFingerprint, createRotationRecord } from '../../../pkg/bundle/index.ts';
import { aNewCa, bundleFixture } from '../../builders/bundle.ts';
import { folderOf } from '../../support/folder.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';

const IDENTITY = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];

/** Leaves every kind of secret file in a new cluster directory. */
async function writeSecrets(directory: string, gitignore?: string): Promise<void> {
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

  it.each([
    ['Ichor has not run since', undefined],
    ['it has the user’s own .gitignore, and Ichor has opened it', 'clusterconfig/\n'],
  ])('are skipped by `git add` after `git mv` of the cluster directory, if %s', async (_situation, rules) => {
    await using folder = await folderOf({});
    const git = (...args: string[]) => output('git', [...IDENTITY, ...args], { cwd: folder.path });
    await git('init');
    await writeSecrets(join(folder.path, 'prod'), rules);
    mkdirSync(join(folder.path, 'prod', 'operations'));
    writeFileSync(join(folder.path, 'prod', 'audit.jsonl'), '');
    await git('add', '-A');
    await git('mv', 'prod', 'production');

    if (rules) await openEmbeddedStore({ directory: join(folder.path, 'production') });
    await git('add', '-A');

    const expected = [...(rules ? ['production/.gitignore'] : []), 'production/audit.jsonl'];
    expect((await git('ls-files')).trim().split('\n')).toEqual(expected);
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
