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
async function writeSecrets(directory: string): Promise<void> {
  mkdirSync(directory);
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

describeReal('plain keys in a git repository', { programs: ['git'] }, () => {
  it.each(['main', 'linked'])('are not staged in the %s work tree, and the user’s files still are', async (tree) => {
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

  it('are not written if a .gitignore rule includes them again', async () => {
    await using folder = await folderOf({ '.gitignore': '!*.yaml\n' });
    await output('git', ['init'], { cwd: folder.path });

    await expect(writeSecrets(join(folder.path, 'prod'))).rejects.toThrow(
      'rotation.yaml: would hold plain private keys',
    );

    expect(existsSync(join(folder.path, 'prod', 'rotation.yaml'))).toBe(false);
    expect(readFileSync(join(folder.path, '.gitignore'), 'utf8')).toBe('!*.yaml\n');
  });
});
