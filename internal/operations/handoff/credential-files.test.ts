import assert from 'node:assert/strict';
import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'vitest';
import { namesWithBackups } from '../../../test/builders/backups.ts';
import { aFolder } from '../../../test/builders/cli.ts';
import { credentialFiles } from './credential-files.ts';

describe('the talosconfig and kubeconfig files in a cluster directory', () => {
  it('are replaced by the *.new files at a hand-off, and the previous contents are kept as backups', async () => {
    using folder = aFolder();
    const files = credentialFiles(folder.path);
    writeFileSync(join(folder.path, 'talosconfig'), 'first talosconfig');
    writeFileSync(join(folder.path, 'kubeconfig'), 'first kubeconfig', { mode: 0o640 });

    await files.offer({ talosconfig: 'next talosconfig', kubeconfig: 'next kubeconfig' });
    const offered = [await files.read(), statSync(join(folder.path, 'talosconfig.new')).mode & 0o777];
    await files.take();
    const taken = [await files.read(), await files.readOld()];
    await files.settle();

    assert.deepEqual(offered, [{ talosconfig: 'first talosconfig', kubeconfig: 'first kubeconfig' }, 0o600]);
    assert.deepEqual(taken, [
      { talosconfig: 'next talosconfig', kubeconfig: 'next kubeconfig' },
      { talosconfig: 'first talosconfig', kubeconfig: 'first kubeconfig' },
    ]);
    assert.deepEqual(namesWithBackups(folder.path), [
      'kubeconfig',
      'kubeconfig.backup',
      'talosconfig',
      'talosconfig.backup',
    ]);
    assert.equal(statSync(join(folder.path, 'kubeconfig')).mode & 0o777, 0o640);
  });

  it('keep the pre-rotation credentials if the hand-off is repeated after a crash', async () => {
    using folder = aFolder();
    const files = credentialFiles(folder.path);
    await files.write({ talosconfig: 'before', kubeconfig: 'before' });
    await files.offer({ talosconfig: 'first try', kubeconfig: 'first try' });
    await files.take();

    await files.offer({ talosconfig: 'second try', kubeconfig: 'second try' });
    await files.take();

    assert.deepEqual(await files.readOld(), { talosconfig: 'before', kubeconfig: 'before' });
    assert.deepEqual(await files.read(), { talosconfig: 'second try', kubeconfig: 'second try' });
  });

  it('are restored when the rotation is aborted', async () => {
    using folder = aFolder();
    const files = credentialFiles(folder.path);
    await files.write({ talosconfig: 'before', kubeconfig: 'before' });
    await files.offer({ talosconfig: 'new', kubeconfig: 'new' });
    await files.take();

    await files.restore();

    assert.deepEqual(await files.read(), { talosconfig: 'before', kubeconfig: 'before' });
    assert.deepEqual(namesWithBackups(folder.path), [
      'kubeconfig',
      'kubeconfig.backup',
      'talosconfig',
      'talosconfig.backup',
    ]);
  });

  it('are created by the hand-off if none existed before', async () => {
    using folder = aFolder();
    const files = credentialFiles(folder.path);
    await files.offer({ talosconfig: 'new', kubeconfig: 'new' });

    await files.take();

    assert.deepEqual(await files.readOld(), { talosconfig: undefined, kubeconfig: undefined });
    assert.deepEqual(await files.read(), { talosconfig: 'new', kubeconfig: 'new' });
  });

  it('are removed by an abort if they did not exist before the rotation, even after two hand-offs', async () => {
    using folder = aFolder();
    const files = credentialFiles(folder.path);
    await files.write({ talosconfig: 'before' });
    for (const time of ['first', 'second']) {
      await files.offer({ talosconfig: time, kubeconfig: time });
      await files.take();
    }

    const old = await files.readOld();
    await files.restore();

    assert.deepEqual(old, { talosconfig: 'before', kubeconfig: undefined });
    assert.deepEqual(await files.read(), { talosconfig: 'before', kubeconfig: undefined });
    assert.deepEqual(
      [...new Set(namesWithBackups(folder.path))],
      ['kubeconfig.backup', 'talosconfig', 'talosconfig.backup'],
    );
  });
});
