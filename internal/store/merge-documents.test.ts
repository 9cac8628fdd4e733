import { describe, expect, it } from 'vitest';
import { backupKey } from '../../pkg/bundle/index.ts';
import { IDENTITY, layoutPatch } from '../../pkg/machineconfig/index.ts';
import { createEncryptionKey, Secret } from '../../pkg/pki/index.ts';
import { aBundleDocument } from '../../test/builders/bundle.ts';
import { addBackups, readBackups } from './backup-catalog.ts';
import { readBackupKeys, retireBackupKey } from './backup-keys.ts';
import { documentsIn, ENCRYPTION_PATCH_DOCUMENT, RECORD_DOCUMENTS } from './documents.ts';
import { isKeyDocument, isRecordFile, isRotationFile } from './key-files.ts';
import { EXPORTED_DOCUMENTS, mergeDocuments, readExportedDocuments } from './merge-documents.ts';
import { bundleEncryptionKeys, readReplacedKeys, readRetiredKeys, retireKeys } from './retired-keys.ts';

const { bundle } = await aBundleDocument();

async function documentsOf(name: string, now: number) {
  const texts = new Map<string, string>();
  const backup = { name, takenAt: new Date(now).toISOString(), path: '', node: '', bytes: 0, sha256: '' };
  await retireKeys(documentsIn(texts), [createEncryptionKey('secretbox', 'key2')], { now, operation: name });
  await addBackups(documentsIn(texts), [{ ...backup, rules: [], keys: [] }]);
  return texts;
}

it('merging an export into a store combines their retired keys and backup lists, in order and without duplicates', async () => {
  const store = documentsIn(await documentsOf('earlier', 1_000));
  const incoming = await documentsOf('later', 2_000);

  await mergeDocuments(store, incoming, bundle);
  await mergeDocuments(store, incoming, bundle);

  expect((await readRetiredKeys(store)).map(({ operation }) => operation)).toEqual(['later', 'earlier']);
  expect((await readBackups(store)).map(({ name }) => name)).toEqual(['earlier', 'later']);
});

it("merging an export into a store keeps the store's backup encryption keys and adds those of the export", async () => {
  const identity = (clusterId: string) => ({ clusterId, clusterSecret: Secret.of('cluster-secret', 'AAAA') });
  const [stored, incoming] = [new Map(), new Map()];
  await retireBackupKey(documentsIn(stored), identity('a'));
  await retireBackupKey(documentsIn(incoming), identity('b'));

  await mergeDocuments(documentsIn(stored), await readExportedDocuments(documentsIn(incoming), []), bundle);

  const keys = await readBackupKeys(documentsIn(stored), identity('c'));
  expect(keys.map((key) => key.expose())).toEqual(['c', 'b', 'a'].map((id) => backupKey(identity(id)).expose()));
});

it('an export covers every key file and rotation record that the controller protects from deletion with a finalizer', () => {
  const records = ['rotation.yaml', ...RECORD_DOCUMENTS];
  expect(EXPORTED_DOCUMENTS.filter(isKeyDocument)).toHaveLength(3);
  expect(records.filter(isRecordFile).filter(isRotationFile)).toEqual(records);
});

describe('merging an export into a store that has a different encryption config patch', () => {
  const keys = {
    own: { ...bundleEncryptionKeys(bundle)[0], provider: 'aesgcm' },
    a: createEncryptionKey('aesgcm', 'a'),
    b: createEncryptionKey('aesgcm', 'b'),
  };
  const patchOf = (name) => layoutPatch([{ resources: ['secrets'], ciphers: [keys[name], IDENTITY] }]);
  async function side([patch, retired]) {
    const texts = new Map(patch ? [[ENCRYPTION_PATCH_DOCUMENT, patchOf(patch)]] : []);
    if (retired) await retireKeys(documentsIn(texts), [keys[retired]], { now: 1, operation: 'rotate' });
    return texts;
  }

  it.each([
    ['the export has replaced the stored key', ['a'], ['b', 'a'], 'b'],
    ['the store has replaced the exported key', ['b', 'a'], ['a'], 'b'],
    ['the export has replaced the key and needs no patch', ['a'], [undefined, 'a'], undefined],
    ['the store has replaced the key and needs no patch', [undefined, 'a'], ['a'], undefined],
    ['the bundle was set back to the replaced key', ['b', 'own'], ['own'], 'b'],
    ['only the stored one has the key of the bundle', ['own'], ['a'], 'own'],
    ['nothing shows their order', ['a'], ['b'], 'b'],
  ])('keeps the newer patch and loses no key if %s', async (_situation, stored, exported, expected) => {
    const [texts, incoming] = [await side(stored), await side(exported)];

    await mergeDocuments(documentsIn(texts), incoming, bundle);
    const once = new Map(texts);
    await mergeDocuments(documentsIn(texts), incoming, bundle);

    expect(texts.get(ENCRYPTION_PATCH_DOCUMENT)).toBe(expected && patchOf(expected));
    const others = [...stored, ...exported].filter((name) => name && name !== expected);
    const retired = (await readRetiredKeys(documentsIn(texts))).map(({ name }) => name);
    expect(new Set(retired)).toEqual(new Set(others.map((name) => keys[name].name)));
    expect(texts).toEqual(once);
  });

  it('does not mark the key of the discarded patch as one that a rotation replaced', async () => {
    const store = documentsIn(await side(['a']));
    await mergeDocuments(store, await side(['b']), bundle);
    expect(await readReplacedKeys(store)).toEqual([]);
  });
});
