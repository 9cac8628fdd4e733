import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { describe, expect, it, onTestFinished } from 'vitest';
import { exportDocument } from '../../../internal/operations/export/export-bundle.ts';
import { undated } from '../../../internal/rotation/history/changes.ts';
import { planRoute } from '../../../internal/rotation/keys/route.ts';
import { snapshotOf } from '../../../internal/simulator/etcd-snapshot.ts';
import { configMapValue, storedValue } from '../../../internal/simulator/stored-value.ts';
import { attach } from '../../../internal/store/attachments.ts';
import { retireBackupKey } from '../../../internal/store/backup-keys.ts';
import { addChanges } from '../../../internal/store/cluster-history.ts';
import { documentsIn } from '../../../internal/store/documents.ts';
import { exportRevisionData, exportRevisionName } from '../../../internal/store/export-revision.ts';
import { keyRecordText } from '../../../internal/store/key-record.ts';
import { readCurrentLayout } from '../../../internal/store/retired-keys.ts';
import { openBundle } from '../../../pkg/bundle/index.ts';
import { sealSnapshot } from '../../../pkg/bundle/sealed-snapshot.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey, newJoinSecrets, verifyChain } from '../../../pkg/pki/index.ts';
import { parseTalosconfig } from '../../../pkg/talos/index.ts';
import { aBundleDocument, aNewCa, TEST_DAY_MS } from '../../builders/bundle.ts';
import { aFolder, type CliRun, runInProcess } from '../../builders/cli.ts';
import { aTalosconfig } from '../../builders/talosconfig.ts';
import { exited } from './cli-cluster.ts';

const NOW = TEST_DAY_MS + 86_400_000;
const first = await aBundleDocument();
const identity = await generateIdentity();
const recipients = [await identityToRecipient(identity), await identityToRecipient(await generateIdentity())];
const key = createEncryptionKey('secretbox', 'key2');
const rotated = first.replace({ 'etcd-encryption': key });

async function sealed(document, files = new Map()) {
  const text = attach(Buffer.from(document.expose()).toString(), files);
  const path = 'the export';
  return (await exportDocument(await openBundle(Buffer.from(text), { path }), { path, recipients })).bytes;
}

function revision(bytes, number = 1, namespace = 'ichor-system') {
  const name = exportRevisionName('prod', number);
  const value = Buffer.from(`k8s\0${JSON.stringify(exportRevisionData(bytes))}`);
  return { key: `/registry/controllerrevisions/${namespace}/${name}`, value };
}

function secretUnder({ secret }, name = 'one') {
  const etcdKey = `/registry/secrets/default/${name}`;
  return {
    key: etcdKey,
    value: storedValue(etcdKey, { provider: 'secretbox', name: 'key2', secret: secret.expose() }),
  };
}

/** An owner with a directory from before every rotation, an age identity, and a snapshot of these entries. */
async function anOwner(entries) {
  const folder = aFolder();
  onTestFinished(() => folder[Symbol.dispose]());
  const file = (name) => join(folder.path, name);
  mkdirSync(file('prod'));
  writeFileSync(file('prod/secrets.yaml'), first.expose(), { mode: 0o600 });
  writeFileSync(file('prod/talosconfig'), await aTalosconfig(first.bundle.talos, NOW), { mode: 0o600 });
  writeFileSync(file('key.txt'), identity);
  writeFileSync(file('etcd.db'), snapshotOf('3.6.0', entries));
  const ichor = (line) => runInProcess(line.split(' '), { directory: folder.path, now: NOW });
  return {
    file,
    ichor,
    decrypt: (what = 'etcd.db') => ichor(`etcd backup decrypt ${what} --dir prod --identity key.txt`),
    saved: () => readdirSync(folder.path).filter((name) => name.includes('.export')),
    /** Runs the commands of an error's advice, and returns the last run. */
    async follow({ stderr }) {
      let run: CliRun | undefined;
      for (const [, command, rest] of stderr.matchAll(/^ {2}(ichor|rm -f) (.*)$/gm)) {
        if (run !== undefined) exited(run);
        if (command === 'ichor') run = await ichor(rest);
        else for (const path of rest.split(' ')) rmSync(path);
      }
      return run;
    },
  };
}

describe('a snapshot that needs a key which the directory lacks', () => {
  it('gives its newest export, whose printed import opens it and renews the talosconfig', async () => {
    const talos = await aNewCa('talos');
    const files = new Map();
    const [from, to] = [first.bundle.talos, talos].map(({ certificate }) => certificate.fingerprint);
    await addChanges(documentsIn(files), [undated('talos', from, to, 'completed')]);
    const newest = await sealed(rotated.replace({ talos }), files);
    const earlier = await sealed(first.replace({ 'etcd-encryption': createEncryptionKey('secretbox', 'key2') }));
    // Of two entries with one key, the first is a superseded revision.
    const old = secretUnder({ secret: first.bundle.secretboxEncryptionSecret }, 'two');
    const entries = [revision(earlier, 10), revision(newest, 10), revision(earlier, 9), secretUnder(key)];
    const owner = await anOwner([old, secretUnder(key, 'two'), ...entries]);

    const run = await owner.decrypt();

    exited(run, 'refused');
    expect(readFileSync(owner.file('etcd.db.export.age'))).toEqual(Buffer.from(newest));
    expect((await owner.decrypt()).stderr).toBe(run.stderr);
    exited(await owner.follow(run));
    expect(readFileSync(owner.file('etcd.db.patch.yaml'), 'utf8')).toContain(key.secret.expose());
    const { home } = parseTalosconfig(readFileSync(owner.file('prod-restored/talosconfig'), 'utf8'), '').contexts;
    expect(home.trust.map(({ fingerprint }) => fingerprint)).toEqual([to]);
    expect(verifyChain(home.credentials.certificate, home.trust, { now: NOW, usage: 'client' }).ok).toBe(true);
  });

  it('opens with an export from before Issuing, for several recipients, also inside a backup', async () => {
    const route = planRoute(
      await readCurrentLayout(documentsIn(new Map()), first.bundle),
      {},
      { ...key, readKeys: [] },
    );
    const encryption = { route, request: '', origins: [], superseded: [] };
    const record = keyRecordText(first.bundle, { keys: { 'etcd-encryption': key }, encryption }, 'uid');
    const changes = JSON.stringify([undated('etcd-encryption', 'old', cipherFingerprint(key), 'completed')]);
    const owner = await anOwner([
      revision(await sealed(first, new Map([['keyrotation.yaml', record]]))),
      { key: '/registry/configmaps/kube-system/ichor-history', value: configMapValue({ 'changes.json': changes }) },
      secretUnder(key),
      secretUnder({ secret: first.bundle.secretboxEncryptionSecret }, 'two'),
    ]);
    const backup = sealSnapshot([readFileSync(owner.file('etcd.db'))], first.bundle);
    writeFileSync(owner.file('etcd.db.age'), Buffer.concat(await Array.fromAsync(backup)));

    const run = await owner.decrypt('etcd.db.age --to restore.db');

    exited(run, 'refused');
    exited(await owner.follow(run));
    expect(readFileSync(owner.file('restore.db.patch.yaml'), 'utf8')).toContain(key.secret.expose());
  });

  it('saves only the export of this cluster among planted ones, and replaces no file', async () => {
    const other = rotated.replace({ join: newJoinSecrets(['cluster-identity']) });
    const [own, foreign] = [await sealed(rotated), await sealed(other)];
    const planted = (start) => [1, 2, 3, 4, 5, 6].map((index) => revision(foreign, 99, `tenant-${start + index}`));
    const owner = await anOwner([...planted(0), revision(own), ...planted(6), secretUnder(key)]);
    writeFileSync(owner.file('etcd.db.export.age'), 'mine');

    exited(await owner.decrypt(), 'refused');

    expect(owner.saved()).toEqual(['etcd.db.export-1.age', 'etcd.db.export.age']);
    expect(readFileSync(owner.file('etcd.db.export-1.age'))).toEqual(Buffer.from(own));
    expect(readFileSync(owner.file('etcd.db.export.age'), 'utf8')).toBe('mine');
  });

  it.each([
    ['has no other key', async () => revision(await sealed(first))],
    ['is not encrypted', async () => revision(rotated.expose())],
    ['is cut short', async () => revision((await sealed(rotated)).subarray(0, 100))],
    ['has an escape sequence in its name', async () => revision(await sealed(rotated), 1, '\u001b[2J')],
  ])('gives no export that %s', async (_why, entry) => {
    const owner = await anOwner([await entry(), secretUnder(key)]);

    const run = await owner.decrypt();

    exited(run, 'refused');
    expect(run.stderr).toContain('Import a bundle export from the time of the snapshot');
    expect(owner.saved()).toEqual([]);
  });
});

it('a backup under a later cluster identity opens with the export beside it', async () => {
  const later = rotated.replace({ join: newJoinSecrets(['cluster-identity']) });
  const files = new Map();
  await retireBackupKey(documentsIn(files), first.bundle);
  const owner = await anOwner([secretUnder(key)]);
  const backup = sealSnapshot([readFileSync(owner.file('etcd.db'))], later.bundle);
  writeFileSync(owner.file('etcd.db.age'), Buffer.concat(await Array.fromAsync(backup)));
  writeFileSync(owner.file('etcd.db.age.export.age'), await sealed(later, files));

  const run = await owner.decrypt('etcd.db.age --to restore.db');

  exited(run, 'directory');
  exited(await owner.follow(run));
  expect(existsSync(owner.file('restore.db.patch.yaml'))).toBe(true);
});
