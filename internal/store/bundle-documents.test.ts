import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  bundleFingerprint,
  createEnvelope,
  createRotationRecord,
  openBundle,
  writeRotationRecord,
} from '../../pkg/bundle/index.ts';
import { IDENTITY, layoutPatch } from '../../pkg/machineconfig/index.ts';
import { createEncryptionKey, Secret } from '../../pkg/pki/index.ts';
import { aBundleDocument, aNewCa, bundleFixture } from '../../test/builders/bundle.ts';
import { aFolder } from '../../test/builders/cli.ts';
import { aSopsUser } from '../../test/support/sops.ts';
import { attach } from './attachments.ts';
import { addBackups, readBackups, unlistBackup } from './backup-catalog.ts';
import { documentsIn, ENCRYPTION_PATCH_DOCUMENT as PATCH } from './documents.ts';
import { openEmbeddedStore } from './index.ts';
import { readExport } from './read-export.ts';
import { readRetiredKeys, retireKeys } from './retired-keys.ts';

const BUNDLE = String(bundleFixture('secrets-v1.14.txt'));
const OTHER_CLUSTER = String(bundleFixture('secrets-v1.9.txt'));
const aPatch = (name) =>
  layoutPatch([{ resources: ['secrets'], ciphers: [createEncryptionKey('aesgcm', name), IDENTITY] }]);
const retire = (store, name) =>
  retireKeys(store, [createEncryptionKey('secretbox', name)], { now: 1, operation: name });
const retiredIn = async (store) => (await readRetiredKeys(store)).map(({ name }) => name).sort();

async function documentsWith(name) {
  const texts = new Map();
  await retire(documentsIn(texts), name);
  const backup = { name, takenAt: '', path: '', node: '', bytes: 0, sha256: '', rules: [], keys: [] };
  await addBackups(documentsIn(texts), [backup]);
  return texts;
}

async function aDirectory(bundle) {
  const folder = aFolder();
  onTestFinished(() => folder[Symbol.dispose]());
  const put = (content) => writeFileSync(join(folder.path, 'secrets.yaml'), content, { mode: 0o600 });
  const open = (credentials = {}) => openEmbeddedStore({ directory: folder.path, credentials });
  put(bundle);
  return {
    put,
    open,
    path: folder.path,
    read: (name) => readFileSync(join(folder.path, name), 'utf8'),
    store: await open(),
  };
}

describe('an export that is used as the secrets.yaml of a cluster directory', () => {
  it('supplies the retired keys from each of two attachment blocks, without anything being written to the directory', async () => {
    const text = attach(attach(BUNDLE, await documentsWith('first')), await documentsWith('second'));
    const { store, read, path } = await aDirectory(text);

    expect(await retiredIn(store)).toEqual(['first', 'second']);
    expect(await store.listDocuments()).toEqual(['backups.yaml', 'retired-keys.yaml']);
    expect([read('secrets.yaml'), existsSync(join(path, 'documents'))]).toEqual([text, false]);
  });

  it('is not modified when a retired key is added to the store', async () => {
    const text = attach(BUNDLE, await documentsWith('attached'));
    const { store, read } = await aDirectory(text);

    await retire(store, 'added');

    expect([await retiredIn(store), read('secrets.yaml')]).toEqual([['added', 'attached'], text]);
  });

  it.each([
    ['a backup is removed from the list', (store) => unlistBackup(store, 'attached'), { backups: 0, hasPatch: true }],
    ['the patch is removed', (store) => store.removeDocument(PATCH), { backups: 1, hasPatch: false }],
    [
      'the bundle is replaced',
      async (store) =>
        store.replaceBundle(bundleFingerprint((await store.readBundle()).bundle), { etcd: await aNewCa('etcd') }),
      { backups: 1, hasPatch: true },
    ],
  ])('has its attached files moved out into the directory when %s', async (_situation, change, expected) => {
    const { store, read } = await aDirectory(attach(BUNDLE, (await documentsWith('attached')).set(PATCH, aPatch('a'))));
    await store.acquireLock({ purpose: 'a test' });

    await change(store);

    const hasPatch = (await store.readDocument(PATCH)) !== undefined;
    expect({ backups: (await readBackups(store)).length, hasPatch }).toEqual(expected);
    expect(await retiredIn(store)).toEqual(['attached']);
    expect(read('secrets.yaml')).not.toContain('ICHOR');
  });

  it('is refused if it carries the rotation record of an unfinished rotation whose new keys are not in the bundle', async () => {
    const document = await aBundleDocument();
    const record = createRotationRecord(document.bundle, { etcd: await aNewCa('etcd') });
    const attachments = new Map([['rotation.yaml', writeRotationRecord(record)]]);
    const { store, put } = await aDirectory(attach(BUNDLE, attachments));
    await expect(store.readState()).rejects.toThrow('ichor cluster import --secrets');

    put(attach(Buffer.from(document.replace(record.targets).expose()).toString(), attachments));

    expect(await store.readState()).toMatchObject({ record: undefined });
  });

  it('has an attached rotation record ignored if the newest attachment block no longer includes that record', async () => {
    const text = attach(attach(BUNDLE, new Map([['rotation.yaml', 'version: 1']])), await documentsWith('later'));
    const { rotation, documents } = await readExport(await openBundle(Buffer.from(text), { path: 'export' }));
    expect([rotation.size, documents.size]).toEqual([0, 2]);
  });
});

describe('a stored encryption config patch, after secrets.yaml is swapped for the bundle of a different cluster,', () => {
  it('is ignored until the original bundle is put back', async () => {
    const { store, put } = await aDirectory(BUNDLE);
    const patch = aPatch('a');
    await store.writeDocument(PATCH, patch);

    put(OTHER_CLUSTER);
    expect(await store.readDocument(PATCH)).toBeUndefined();
    expect(await store.listDocuments()).not.toContain(PATCH);

    put(BUNDLE);
    expect(await store.readDocument(PATCH)).toBe(patch);
  });

  it('has its key saved as a retired key when a patch for the second cluster overwrites the file', async () => {
    const { store, put } = await aDirectory(BUNDLE);
    await store.writeDocument(PATCH, aPatch('earlier'));
    put(OTHER_CLUSTER);
    const patch = aPatch('later');

    await store.writeDocument(PATCH, patch);

    expect([await store.readDocument(PATCH), await retiredIn(store)]).toEqual([patch, ['earlier']]);
  });
});

describe('a cluster directory whose owner changes the age encryption of secrets.yaml', async () => {
  const [first, second] = [await aSopsUser(), await aSopsUser()];
  const recipientsOf = (users) => users.map(({ recipient }) => recipient);
  const as = (...users) => ({
    identity: Secret.of('age-identity', users.map(({ env }) => env.SOPS_AGE_KEY).join('\n')),
  });
  const sealedFor = async (identities) =>
    identities.length === 0
      ? BUNDLE
      : createEnvelope({ recipients: recipientsOf(identities) }, { armored: true }).seal(Buffer.from(BUNDLE), '');

  it.each([
    ['encrypts the bundle', [], [second]],
    ['adds a recipient', [first], [first, second]],
    ['replaces the recipient', [first], [second]],
    ['decrypts the bundle', [first], []],
  ])(
    'stays readable, and has its documents re-encrypted to match when Ichor next takes the lock (the owner %s)',
    async (_how, before, after) => {
      const { open, put, read } = await aDirectory(await sealedFor(before));
      await retire(await open(as(first)), 'kept');
      put(await sealedFor(after));
      const store = await open({ ...as(first, second), recipients: recipientsOf(after) });
      expect(await retiredIn(store)).toEqual(['kept']);
      expect(store.repairs.join().includes('holds plain keys')).toBe(before.length === 0);

      await store.acquireLock({ purpose: 'a test' });

      expect(await retiredIn(await open(as(second)))).toEqual(['kept']);
      expect(read('documents/retired-keys.yaml').includes('kept')).toBe(after.length === 0);
    },
  );

  it('tells a new age recipient who cannot decrypt the retired keys to run `ichor config apply`', async () => {
    const { open, put, path } = await aDirectory(await sealedFor([first]));
    await retire(await open(as(first)), 'kept');
    put(await sealedFor([first, second]));

    await expect(retiredIn(await open(as(second)))).rejects.toThrow(
      `ichor config apply --dir ${path} --identity BOTH_IDENTITIES --recipient ALL_AGE_RECIPIENTS`,
    );
  });
});
