import { cpSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { powerOff, storeConfiguration } from '../../../internal/simulator/transitions.ts';
import { readBackupKeys } from '../../../internal/store/backup-keys.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { readRetiredKeys } from '../../../internal/store/retired-keys.ts';
import { backupKey, createEnvelope, decryptFile } from '../../../pkg/bundle/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { aSopsUser } from '../../support/sops.ts';
import { CHECK, exited } from './cli-cluster.ts';
import { anOwnersDirectory } from './owners-directory.ts';

describe("after the owner's tool has written the old files back", () => {
  it.each(['copy', 'export'])('one command recovers two rotations from the %s', async (source) => {
    const { ok, rotate, remember, recover, copies, read, at } = await anOwnersDirectory();
    await ok('cluster credentials');
    const writeBack = remember(['secrets.yaml', 'talosconfig', 'kubeconfig']);
    await rotate('talos,kubernetes');
    const summary = await rotate('talos-token');
    const current = read('secrets.yaml');
    await ok('cluster bundle-export --format talosctl --to tool.yaml');
    expect(copies().map(read)).toEqual([current]);
    for (const text of [summary, await ok('cluster status')]) expect(text).toContain(`${copies()} (NOT encrypted)`);
    if (source === 'export') await ok('cluster bundle-export --to saved.yaml');
    expect(copies()).toHaveLength(source === 'export' ? 0 : 1);

    writeBack();
    await ok('cluster bundle-export --to outdated.yaml');
    const said = await recover();

    expect(said).toContain(`from ${at(copies()[0] ?? 'saved.yaml')}`);
    expect(said.match(/^Issued an admin certificate/gm)).toHaveLength(2);
    expect(said).not.toContain('.kept-');
    expect(read('secrets.yaml')).toBe(current);
    await ok(CHECK);
  });

  it('an empty or unknown bundle is restored too, and unknown keys are kept', async () => {
    const { rotate, recover, read, at, path, run, copies } = await anOwnersDirectory();
    await rotate('talos-token');
    const [current, unknown] = [
      read('secrets.yaml'),
      read('secrets.yaml').replace(/ token: .*/, ' token: unknow.0123456789abcdef'),
    ];

    for (const text of ['', unknown]) {
      writeFileSync(at('secrets.yaml'), text);
      await recover();
      expect(read('secrets.yaml')).toBe(current);
    }

    expect(
      readdirSync(path)
        .filter((name) => name.includes('.kept-'))
        .map(read),
    ).toEqual([unknown]);
    rmSync(at('secrets.yaml'));
    expect((await run('cluster status --dir .')).stderr).toContain(copies()[0]);
  });

  it.each(['talos', 'talos-token'])(
    'a rotation that follows one of %s is restored, and then resumes',
    async (first) => {
      const { run, ok, rotate, remember, recover, copies, read } = await anOwnersDirectory();
      const writeBack = remember();
      await rotate(first);
      exited(await run('cluster rotate --only talos --yes --settle 1s'), 'handoff');

      writeBack();
      await recover();
      await rotate('talos');

      expect(copies().map(read)).toEqual([read('secrets.yaml')]);
      await ok(CHECK);
    },
  );

  it('a running rotation saves nothing into that bundle', async () => {
    const { run, ok, rotate, remember, recover, copies, read, configs, world } = await anOwnersDirectory();
    const [writeBack, old] = [remember(), read('secrets.yaml')];
    await rotate('talos-token');
    const [kept, [config]] = [copies(), configs()];
    const deadline = world.clock.now() + 400_000;

    const { stdout, stderr } = await run(
      'cluster rotate --only kubernetes-aggregator --yes --follow --settle 1s',
      () => {
        if (configs()[0] !== config && read('secrets.yaml') === read(kept[0])) writeBack();
        return world.clock.now() > deadline;
      },
    );

    expect(stdout + stderr).toContain('was overwritten with an older bundle');
    expect([read('secrets.yaml'), copies()]).toEqual([old, kept]);
    await recover();
    await rotate('kubernetes-aggregator');
    await ok(CHECK);
  });

  it('nothing is restored until a control plane answers, but the copy can be saved', async () => {
    const { run, rotate, remember, copies, read, world } = await anOwnersDirectory();
    const [writeBack, old] = [remember(), read('secrets.yaml')];
    await rotate('talos-token');
    const current = read('secrets.yaml');
    writeBack();
    powerOff(world, world.find('cp1'), undefined);

    expect((await run('cluster status')).stdout).toContain('bundle-export saves them');
    exited(await run('cluster credentials'), 'refused');
    expect((await run('cluster bundle-export --to saved.yaml')).stderr).toContain('no node has confirmed');

    expect(read('saved.yaml')).toContain(current);
    expect([read('secrets.yaml'), ...copies().map(read)]).toEqual([old, current]);
  });

  it('every command says so, and a backup opens with the copy while no node answers', async () => {
    const { run, ok, rotate, remember, world } = await anOwnersDirectory();
    const writeBack = remember();
    await rotate('talos,cluster-identity');
    const { name } = JSON.parse(await ok('etcd backup now -o json'));
    writeBack();

    expect((await run('cluster status')).stdout).not.toContain('no control plane is reachable');
    for (const line of ['cluster clients', 'cluster rotate --only talos-token --yes', 'etcd backup list'])
      expect((await run(line)).stderr, line).toMatch(/bundle is outdated.*run: ichor cluster credentials --dir/);
    powerOff(world, world.find('cp1'), undefined);
    expect(await ok('etcd backup list')).toMatch(/ ok$/m);
    await ok(`etcd backup decrypt ${name} --to restore.db`);
  });

  it('an export in the directory is found after that has moved', async () => {
    const { ok, rotate, remember, copy, at, path } = await anOwnersDirectory();
    const writeBack = remember();
    await rotate('talos-token');
    await ok('cluster bundle-export --to saved.yaml');
    writeBack();
    const moved = copy();
    rmSync(at('saved.yaml'));

    expect(moved).not.toBe(path);
    expect(await ok(`cluster credentials --dir ${moved}`)).toContain(`from ${join(moved, 'saved.yaml')}`);
  });

  it('the status names an export that has moved', async () => {
    const { run, ok, rotate, remember, at } = await anOwnersDirectory();
    const writeBack = remember();
    await rotate('talos-token');
    await ok('cluster bundle-export --to saved.yaml');
    renameSync(at('saved.yaml'), at('moved.yaml'));
    writeBack();

    expect((await run('cluster status')).stdout).toMatch(/Next: .*saved\.yaml.*no longer there.*cluster import/);
  });

  it('cluster credentials says what is wrong with an export that cannot restore the bundle', async () => {
    const { run, ok, rotate, remember, at, read } = await anOwnersDirectory();
    const writeBack = remember();
    await rotate('talos-token');
    await ok('cluster bundle-export --to saved.yaml');
    expect((await run('cluster credentials')).stderr).toBe('');
    writeBack();

    for (const [content, exit, problem] of [
      [read('saved.yaml').replace(/^trustdinfo:\n.*\n/m, ''), 'refused', /trustdinfo.*Repair it/],
      ['', 'refused', /is empty.*Repair it/],
      [read('secrets.yaml'), 'ok', /warning: the bundle is out of date.*talos-token.*run: ichor cluster status --dir/],
    ]) {
      writeFileSync(at('saved.yaml'), content);
      const result = await run('cluster credentials');
      exited(result, exit);
      expect(result.stderr).toMatch(problem);
    }
  });

  it('a leak response leaves no leaked secret in the copy, and is restored', async () => {
    const { rotate, remember, recover, copies, read } = await anOwnersDirectory();
    await rotate('talos-token');
    const writeBack = remember();
    await rotate('talos-token --compromised');
    const current = read('secrets.yaml');

    writeBack();
    await recover();

    expect([read('secrets.yaml'), ...copies().map(read)]).toEqual([current, current]);
  });
});

describe("after a colleague's later rotation", () => {
  it('cluster credentials warns that the bundle is out of date', async () => {
    const { run, rotate, copy } = await anOwnersDirectory();
    await rotate(`talos-token --dir ${copy()}`);

    expect((await run('cluster credentials')).stderr).toContain('the cluster has newer secrets (talos-token)');
  });

  it('the copy is not restored, even once the nodes are back on its leaked secret', async () => {
    const { run, rotate, remember, copy, read, world, configs, sleep } = await anOwnersDirectory();
    const [writeBack, old] = [remember(), read('secrets.yaml')];
    await rotate('talos-token');
    const [leaked] = configs();
    await rotate(`talos-token --compromised --dir ${copy()}`);
    writeBack();

    for (const config of [configs()[0], leaked]) {
      storeConfiguration(world, world.find('cp1'), config, { staged: false });
      await sleep(60_000);
      expect((await run('cluster status')).stdout).not.toContain('Restore the bundle');
      await run('cluster credentials');
      expect(read('secrets.yaml')).toBe(old);
    }
  });

  it('the copy stays until the history arrives, and its keys are then retired', async () => {
    const { ok, rotate, copy, copies, at, path } = await anOwnersDirectory();
    await rotate('etcd-encryption,cluster-identity');
    const store = await openEmbeddedStore({ directory: path });
    const [{ bundle: ours }, kept, theirs] = [await store.readBundle(), copies(), copy()];
    await rotate(`etcd-encryption,cluster-identity --dir ${theirs}`);
    const pull = (name: string) => cpSync(join(theirs, name), at(name), { recursive: true });

    pull('secrets.yaml');
    expect(await ok('cluster credentials')).not.toContain('Restored');
    await ok('cluster bundle-export --to first.yaml');
    expect(copies()).toEqual(kept);

    pull('operations');
    await ok('cluster bundle-export --to second.yaml');
    expect(copies()).toEqual([]);
    const exported = store.kept.withBundle(at('second.yaml'));
    rmSync(at('documents'), { recursive: true });
    const backupKeys = await readBackupKeys(exported, (await store.readBundle()).bundle);
    expect(backupKeys.some((key) => key.equals(backupKey(ours)))).toBe(true);
    expect((await readRetiredKeys(exported)).some(({ secret }) => secret.equals(ours.secretboxEncryptionSecret))).toBe(
      true,
    );
  });
});

it('under a KMS, an earlier export does not replace the current bundle', async () => {
  const { ok, rotate, read } = await anOwnersDirectory();
  await rotate('etcd-encryption --kms one=unix:///@one');
  await ok('cluster bundle-export --to saved.yaml');
  await rotate('etcd-encryption --kms two=unix:///@two');
  const current = read('secrets.yaml');

  expect(await ok('cluster credentials')).not.toContain('Restored');
  expect(read('secrets.yaml')).toBe(current);
});

describe('with age', async () => {
  const [owner, departed, successor] = [await aSopsUser(), await aSopsUser(), await aSopsUser()];
  const KEY = ' --identity key';
  const open = (text: string, { env }) =>
    decryptFile(Buffer.from(text), { path: '', identity: Secret.of('age-identity', env.SOPS_AGE_KEY) });

  async function aDirectory() {
    const directory = await anOwnersDirectory();
    const { at, read } = directory;
    writeFileSync(at('key'), owner.env.SOPS_AGE_KEY);
    /** Encrypts the bundle, and returns the options that commands then need. */
    async function encryptFor(...users) {
      const recipients = users.map(({ recipient }) => recipient);
      const plain = await open(read('secrets.yaml'), owner);
      writeFileSync(at('secrets.yaml'), await createEnvelope({ recipients }, { armored: true }).seal(plain, ''));
      return `${KEY} --recipient ${recipients}`;
    }
    return { ...directory, encryptFor };
  }

  it.each([false, true])('a replaced recipient does not return with a restore (exported: %s)', async (exports) => {
    const { ok, rotate, remember, recover, encryptFor, read } = await aDirectory();
    const before = await encryptFor(owner, departed);
    const writeBack = remember();
    await rotate(`talos-token${before}`);
    if (exports) await ok(`cluster bundle-export --to saved.age${before}`);
    await ok(`config apply${await encryptFor(owner, successor)}`);
    const current = read('secrets.yaml');

    writeBack();
    await recover(KEY);

    expect(read('secrets.yaml')).toBe(current);
  });

  it('a plain copy is named until it is encrypted, and never replaces an encrypted bundle', async () => {
    const { run, ok, rotate, remember, recover, encryptFor, read, copies } = await aDirectory();
    const oldPlain = remember();
    await encryptFor(owner);
    const oldEncrypted = remember();
    oldPlain();
    await rotate('talos-token');
    const newPlain = remember();
    oldEncrypted();
    exited(await run(`cluster credentials${KEY}`), 'refused');

    newPlain();
    await encryptFor(owner);
    expect(await ok(`operation list${KEY}`)).toContain(`${copies()} holds plain keys`);
    await ok(`config apply${KEY}`);
    const current = read('secrets.yaml');
    oldPlain();
    await run(`config apply${KEY}`);
    await recover(KEY);

    expect([read('secrets.yaml'), ...copies().map(read)]).toEqual([current, current]);
  });

  it('an export for a backup key restores a plain bundle as it was', async () => {
    const { run, ok, rotate, remember, recover, read, at } = await aDirectory();
    const writeBack = remember();
    await rotate('talos-token');
    const current = read('secrets.yaml');
    await ok(`cluster bundle-export --to saved.age --recipient ${owner.recipient}`);
    writeBack();

    expect((await run('cluster status')).stdout).toMatch(/saved\.age.*Run: ichor cluster credentials --identity /);
    await recover(KEY);
    expect(read('secrets.yaml')).toBe(current);

    writeFileSync(at('secrets.yaml'), '');
    expect((await run('cluster status')).stderr).toMatch(/saved\.age.*run: ichor cluster credentials .*--identity /);
    await recover(KEY);
    expect(read('secrets.yaml')).toBe(current);
  });
});

it('an export warns a pipe that gets no keys, and a script that uses a registered directory', async () => {
  const { run, at } = await anOwnersDirectory();
  expect((await run('cluster bundle-export')).stderr).toMatch(/-export-.*NOT encrypted.*not to standard output/);
  for (const options of ['--to saved.yaml', '-o json'])
    expect((await run(`cluster bundle-export ${options}`)).stderr).toBe('');

  writeFileSync(at('registered-as.json'), JSON.stringify({ context: 'm', namespace: 'ns', name: 'prod', uid: '1' }));
  const { warnings } = JSON.parse(exited(await run('cluster bundle-export --dir . -o json')));
  expect(warnings).toEqual([expect.stringContaining('its keys may be outdated')]);
});
