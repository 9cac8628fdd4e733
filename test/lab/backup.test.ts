import { createReadStream } from 'node:fs';
import { cp, readdir, readFile, rename, stat, truncate, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createConnections } from '../../internal/engine/index.ts';
import { type Lab, startLab } from '../../internal/lab/index.ts';
import { saveBackup } from '../../internal/operations/backup/take.ts';
import { addSecrets, storedObjects } from '../../internal/simulator/index.ts';
import type { Backup } from '../../internal/store/backup-catalog.ts';
import { retireBackupKey } from '../../internal/store/backup-keys.ts';
import { openEmbeddedStore } from '../../internal/store/index.ts';
import { retireKeys } from '../../internal/store/retired-keys.ts';
import { bundleFingerprint } from '../../pkg/bundle/index.ts';
import { openSnapshot } from '../../pkg/bundle/sealed-snapshot.ts';
import { createSystemClock } from '../../pkg/clock/index.ts';
import { IDENTITY } from '../../pkg/machineconfig/index.ts';
import { createEncryptionKey, newJoinSecrets, parseEncryptionKey } from '../../pkg/pki/index.ts';
import { aClusterFolder, aFolder, type CliRun, runInProcess, type TestFolder } from '../builders/cli.ts';
import { describeReal } from '../support/real.ts';

describeReal('ichor etcd backup', { loopback: true }, () => {
  const home = aFolder();
  const clock = createSystemClock();
  let lab: Lab;
  let key: string;

  beforeAll(async () => {
    lab = await startLab({
      directory: home.path,
      controlPlanes: 1,
      workers: 0,
      talosVersion: '1.14.1',
      bootSeconds: 0.5,
    });
    key = lab.world.bundle.secretboxEncryptionSecret?.expose() ?? '';
    addSecrets(lab.world, 2_000);
  });

  afterAll(async () => {
    await lab?.close();
    home[Symbol.dispose]();
  });

  function ichor({ path }: TestFolder, line: string): Promise<CliRun> {
    return runInProcess(line.split(' '), { directory: path, now: Date.now(), connections: createConnections({}) });
  }

  async function json<T = Record<string, unknown>>(folder: TestFolder, line: string): Promise<T> {
    const { code, stdout, stderr } = await ichor(folder, `${line} -o json`);
    expect(code, stderr).toBe(0);
    expect(stdout + stderr).not.toContain(key);
    return JSON.parse(stdout);
  }

  /** A cluster directory of the lab, with one backup. */
  async function backedUp(): Promise<TestFolder & { backup: Backup }> {
    const folder = aFolder();
    for (const name of ['secrets.yaml', 'talosconfig']) await cp(join(home.path, name), join(folder.path, name));
    return { ...folder, backup: await json<Backup>(folder, 'etcd backup now') };
  }

  async function replaceKey({ path }: TestFolder): Promise<void> {
    const file = join(path, 'secrets.yaml');
    await writeFile(file, (await readFile(file, 'utf8')).replace(key, Buffer.alloc(32, 7).toString('base64')));
  }

  it('writes an encrypted, owner-only backup, lists which encryption key it needs, and prunes older backups', async () => {
    using folder = await backedUp();

    const second = await json<Backup>(folder, 'etcd backup now --keep 1');

    expect(second.keys).toMatchObject([
      { provider: 'secretbox', name: 'key2', objects: storedObjects(lab.world).length },
    ]);
    expect(await readFile(second.path, 'latin1')).not.toContain('/registry/');
    expect((await stat(second.path)).mode & 0o777).toBe(0o600);
    expect(await readdir(join(folder.path, 'backups'))).toEqual([
      '.gitignore',
      `${second.name}.db.age`,
      `${second.name}.db.age.json`,
    ]);
    expect(await json(folder, 'etcd backup list')).toMatchObject({
      backups: [{ name: second.name, fileFound: true, missingKeys: [] }],
    });
  });

  it('records the Talos and Kubernetes versions, and prints them in the restore instructions when the backup is decrypted', async () => {
    using folder = await backedUp();
    const { name, talosVersion, kubernetesVersion } = folder.backup;

    const { stdout } = await ichor(folder, `etcd backup decrypt ${name} --to restore.db`);

    expect(`${talosVersion} ${kubernetesVersion}`).toMatch(/^v1\.\d+\.\d+ 1\.\d+\.\d+$/);
    expect(stdout).toContain(
      `--talos-version ${talosVersion} --kubernetes-version ${kubernetesVersion} --config-patch`,
    );
  });

  it('recovers the retired key that a backup needs in a new cluster directory imported from an encrypted export', async () => {
    using folder = await backedUp();
    const store = await openEmbeddedStore({ directory: folder.path, clock });
    await retireKeys(store, [parseEncryptionKey('secretbox', 'key2', key)], { now: Date.now(), operation: 'rotate' });
    await replaceKey(folder);
    const identity = await generateX25519Identity();
    await writeFile(join(folder.path, 'identity'), identity, { mode: 0o600 });

    expect((await json(folder, 'cluster status')).bundleBackupStale).toBe(true);
    await json(folder, `cluster bundle-export --to export.age --recipient ${await identityToRecipient(identity)}`);
    expect((await json(folder, 'cluster status')).bundleBackupStale).toBeUndefined();
    await json(
      folder,
      'cluster import --dir new --secrets export.age --identity identity --talosconfig talosconfig --offline',
    );
    await json(folder, `etcd backup decrypt ${folder.backup.path} --to db --dir new --identity identity`);

    expect(await readFile(join(folder.path, 'db.patch.yaml'), 'utf8')).toContain(key);
    expect((await json(folder, 'cluster status --dir new --identity identity')).bundleBackupStale).toBeUndefined();
    expect(await json(folder, 'cluster bundle-export --to again --dir new --identity identity')).toMatchObject({
      encrypted: true,
    });
    expect(await readFile(join(folder.path, 'again'), 'utf8')).not.toContain('ATTACHMENTS');
  });

  it('asks for the file path when told to decrypt, by name, a backup whose file was moved', async () => {
    using folder = await backedUp();
    await rename(folder.backup.path, join(folder.path, 'moved'));

    expect((await ichor(folder, `etcd backup decrypt ${folder.backup.name} --to db`)).stderr).toContain(
      'Pass the path',
    );
    expect((await ichor(folder, 'etcd backup decrypt moved --to db')).code).toBe(0);
  });

  it('fails to decrypt a backup, and names the missing key, if the store lacks the encryption key that the backup needs', async () => {
    using folder = await backedUp();
    await replaceKey(folder);

    const { code, stderr } = await ichor(folder, `etcd backup decrypt ${folder.backup.name} --to db`);

    expect([code === 0, stderr]).toEqual([false, expect.stringContaining('secretbox:key2')]);
    expect(await readdir(folder.path)).not.toContain('db.patch.yaml');
  });

  it('reports that a backup cannot be decrypted after cluster.secret has changed', async () => {
    using folder = await backedUp();
    const file = join(folder.path, 'secrets.yaml');
    expect((await ichor(folder, 'etcd backup list')).stdout).toMatch(/ \d+ KiB .* ok$/m);

    await writeFile(file, (await readFile(file, 'utf8')).replace(lab.world.bundle.clusterSecret.expose(), key));

    expect((await ichor(folder, 'etcd backup list')).stdout).toContain('does not open');
    expect((await ichor(folder, `etcd backup decrypt ${folder.backup.name} --to db`)).stderr).toContain(
      'cluster.secret changed',
    );
  });

  it('decrypts backups from before and after a cluster identity rotation, also with an exported bundle', async () => {
    using folder = await backedUp();
    await json(folder, `etcd backup decrypt ${folder.backup.name} --to plain.db`);
    const store = await openEmbeddedStore({ directory: folder.path, clock });
    const { bundle } = await store.readBundle();
    await store.acquireLock({ purpose: 'test' });
    await retireBackupKey(store, bundle);
    await store.replaceBundle(bundleFingerprint(bundle), { join: newJoinSecrets(['cluster-identity']) });
    await store.settlePrevious('Remove');
    await store.releaseLock();
    // Save the backup without the CLI, which would refuse because the store has a new cluster identity and the shared
    // lab still has the old one.
    const layout = [{ resources: ['secrets'], ciphers: [parseEncryptionKey('secretbox', 'key2', key), IDENTITY] }];
    const source = {
      node: 'cp1',
      layout: async () => layout,
      snapshot: () => createReadStream(join(folder.path, 'plain.db')),
    };
    const later = await saveBackup(store, source, { directory: dirname(folder.backup.path), now: Date.now() });

    await expect(openSnapshot(later.path, bundle).next()).rejects.toThrow('cannot be decrypted');
    await json(folder, 'cluster bundle-export --to export.yaml');
    await json(folder, 'cluster import --dir new --secrets export.yaml --talosconfig talosconfig --offline');
    expect(await json(folder, 'etcd backup list --dir new')).toMatchObject({
      backups: [{ opens: true }, { opens: true }],
    });
    await json(folder, `etcd backup decrypt ${folder.backup.name} --to db --dir new`);
    expect(await readFile(join(folder.path, 'db.patch.yaml'), 'utf8')).toContain(key);
  });

  it('finds which of several same-named keys encrypted a raw etcd snapshot, with or without a checksum', async () => {
    using folder = await backedUp();
    await json(folder, `etcd backup decrypt ${folder.backup.name} --to plain.db`);
    const snapshot = await readFile(join(folder.path, 'plain.db'));
    await writeFile(join(folder.path, 'copy.db'), snapshot.subarray(0, -32));
    await writeFile(join(folder.path, 'talosctl.db'), snapshot);
    const store = await openEmbeddedStore({ directory: folder.path, clock });
    await retireKeys(store, [parseEncryptionKey('secretbox', 'key2', key)], { now: 1, operation: 'first' });
    await retireKeys(store, [createEncryptionKey('secretbox', 'key2')], { now: 2, operation: 'second' });
    await replaceKey(folder);
    // Decrypt again to get the expected config patch. A patch lists the current key first, and that key just changed.
    await json(folder, `etcd backup decrypt ${folder.backup.name} --to again.db`);

    for (const name of ['talosctl.db', 'copy.db']) {
      const { keys } = folder.backup;
      expect(await json(folder, `etcd backup decrypt ${name}`)).toMatchObject({ keys, retiredKeys: keys });
      const patch = await readFile(join(folder.path, `${name}.patch.yaml`), 'utf8');
      expect(patch).toBe(await readFile(join(folder.path, 'again.db.patch.yaml'), 'utf8'));
      const { stdout, stderr } = await ichor(folder, `etcd backup decrypt ${name} --to second-${name}`);
      expect((stdout + stderr).includes('--recover-skip-hash-check')).toBe(name === 'copy.db');
    }
  });

  it('records which key really decrypts the snapshot, even if the node has a different key with the same name', async () => {
    using folder = await backedUp();
    await json(folder, `etcd backup decrypt ${folder.backup.name} --to db`);
    const store = await openEmbeddedStore({ directory: folder.path, clock });
    const layout = [{ resources: ['secrets'], ciphers: [createEncryptionKey('secretbox', 'key2'), IDENTITY] }];
    const source = {
      node: 'cp1',
      layout: async () => layout,
      snapshot: () => createReadStream(join(folder.path, 'db')),
    };

    const backup = await saveBackup(store, source, { directory: folder.path, now: Date.now() });

    const { rules, keys } = folder.backup;
    expect(backup).toMatchObject({ rules, keys, keysNotLoaded: keys });
  });

  it("refuses to take a backup if the store lacks the cluster's encryption key, and does not copy that key into the store", async () => {
    using folder = await backedUp();
    await replaceKey(folder);

    const { stderr } = await ichor(folder, 'etcd backup now');

    expect(stderr).toMatch(/hold different secrets \(etcd-encryption\)[\s\S]*cluster import/);
    expect(await json(folder, 'etcd backup list')).toMatchObject({
      backups: [{ missingKeys: [expect.anything()] }],
    });
  });

  it('refuses bad input and leaves no file behind', async () => {
    using folder = await backedUp();
    using other = aClusterFolder();
    const { name, path } = folder.backup;
    const before = await readdir(folder.path);
    const error = async (line: string): Promise<string> => (await ichor(folder, `etcd backup ${line}`)).stderr;

    expect(await error(`decrypt ${path} --to db --dir ${other.path}`)).toContain('another cluster');
    expect(await error(`decrypt ${name} --to ${path}`)).toContain('already exists');
    expect(await error('decrypt nothing --to db')).toContain('not found');
    expect(await error('decrypt talosconfig --to db')).toContain('not an etcd snapshot');
    expect(await error('decrypt backups --to db')).toContain('cannot read');
    expect(await error('now --keep 0')).toContain('--keep must be');
    await truncate(path, (await stat(path)).size - 1);
    expect(await error(`decrypt ${name} --to db`)).toContain('damaged');
    expect(await readdir(folder.path)).toEqual(before);
  });
});
