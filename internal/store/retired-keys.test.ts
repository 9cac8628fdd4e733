import { expect, it } from 'vitest';
import { cipherFingerprint } from '../../pkg/machineconfig/index.ts';
import { createEncryptionKey } from '../../pkg/pki/index.ts';
import { addBackups, unlistBackup } from './backup-catalog.ts';
import { documentsIn } from './documents.ts';
import { readRetiredKeys, retireKeys } from './retired-keys.ts';

const key = (number: number) => createEncryptionKey('secretbox', 'key2', (bytes) => Buffer.alloc(bytes, number));

it('keeps the last eight keys, and an older one for as long as a backup needs it', async () => {
  const store = documentsIn(new Map());
  const retire = (number: number) => retireKeys(store, [key(number)], { now: 0, operation: String(number) });
  const kept = async () => (await readRetiredKeys(store)).map(({ operation }) => Number(operation));
  const keys = [{ provider: 'secretbox', name: 'key2', fingerprint: cipherFingerprint(key(2)), objects: 1 }];
  await addBackups(store, [{ name: 'b', path: '', takenAt: '', node: '', bytes: 0, sha256: '', rules: [], keys }]);

  for (let number = 1; number <= 12; number += 1) await retire(number);
  await retire(12);
  expect(await kept()).toEqual([12, 11, 10, 9, 8, 7, 6, 5, 2]);
  expect((await readRetiredKeys(store)).at(-1)).toMatchObject(key(2));

  await unlistBackup(store, 'b');
  await retire(13);
  expect(await kept()).toEqual([13, 12, 11, 10, 9, 8, 7, 6]);
});

it.each(['retired-keys.yaml', 'backups.yaml'])('neither overwrites nor quotes a damaged %s', async (name) => {
  const texts = new Map([[name, 'keys: [{secret: c2VjcmV0']]);

  const error = await retireKeys(documentsIn(texts), [key(1)], { now: 0, operation: 'a' }).catch(String);

  expect(error).toContain('is not valid YAML');
  expect(error).not.toContain('c2VjcmV0');
  expect([...texts.values()]).toEqual(['keys: [{secret: c2VjcmV0']);
});
