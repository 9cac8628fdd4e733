import { expect, it } from 'vitest';
import { backupKey } from '../../../pkg/bundle/index.ts';
import { createEncryptionKey, Secret } from '../../../pkg/pki/index.ts';
import { addBackups, readBackups } from '../../store/backup-catalog.ts';
import { readBackupKeys, retireBackupKey } from '../../store/backup-keys.ts';
import { documentsIn, ENCRYPTION_PATCH_DOCUMENT } from '../../store/documents.ts';
import { readRetiredKeys, retireKeys } from '../../store/retired-keys.ts';
import { readKeyDocuments } from './attachments.ts';
import { mergeDocuments } from './merge-documents.ts';

async function documentsOf(name: string, now: number) {
  const texts = new Map<string, string>();
  const backup = { name, takenAt: new Date(now).toISOString(), path: '', node: '', bytes: 0, sha256: '' };
  await retireKeys(documentsIn(texts), [createEncryptionKey('secretbox', 'key2')], { now, operation: name });
  await addBackups(documentsIn(texts), [{ ...backup, rules: [], keys: [] }]);
  return texts;
}

it('keeps the keys and backups of both sides, in order and once', async () => {
  const store = documentsIn(await documentsOf('earlier', 1_000));
  const incoming = await documentsOf('later', 2_000);

  await mergeDocuments(store, incoming);
  await mergeDocuments(store, incoming);

  expect((await readRetiredKeys(store)).map(({ operation }) => operation)).toEqual(['later', 'earlier']);
  expect((await readBackups(store)).map(({ name }) => name)).toEqual(['earlier', 'later']);
});

it('keeps the backup keys of both sides', async () => {
  const identity = (clusterId: string) => ({ clusterId, clusterSecret: Secret.of('cluster-secret', 'AAAA') });
  const [stored, incoming] = [new Map(), new Map()];
  await retireBackupKey(documentsIn(stored), identity('a'));
  await retireBackupKey(documentsIn(incoming), identity('b'));

  await mergeDocuments(documentsIn(stored), await readKeyDocuments(documentsIn(incoming)));

  const keys = await readBackupKeys(documentsIn(stored), identity('c'));
  expect(keys.map((key) => key.expose())).toEqual(['c', 'b', 'a'].map((id) => backupKey(identity(id)).expose()));
});

it('changes nothing if the encryption patches differ', async () => {
  const stored = new Map([[ENCRYPTION_PATCH_DOCUMENT, 'a']]);
  const incoming = (await documentsOf('later', 2_000)).set(ENCRYPTION_PATCH_DOCUMENT, 'b');

  await expect(mergeDocuments(documentsIn(stored), incoming)).rejects.toThrow('different content');
  expect([...stored.values()]).toEqual(['a']);
});
