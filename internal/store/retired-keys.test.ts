import { expect, it } from 'vitest';
import { cipherFingerprint } from '../../pkg/machineconfig/index.ts';
import { createEncryptionKey } from '../../pkg/pki/index.ts';
import { addBackups, unlistBackup } from './backup-catalog.ts';
import { documentsIn } from './documents.ts';
import { pruneRetiredKeys, readRetiredKeys, retireKeys } from './retired-keys.ts';

const key = (number: number) => createEncryptionKey('secretbox', 'key2', (bytes) => Buffer.alloc(bytes, number));

async function storeWith(count: number, exported = [1, 2, 3, 4, 5]) {
  const store = { ...documentsIn(new Map()), exportedKeys: async () => exported.map(key).map(cipherFingerprint) };
  for (let number = 1; number <= count; number += 1) {
    await retireKeys(store, [key(number)], { now: 0, operation: String(number) });
  }
  return { store, kept: async () => (await readRetiredKeys(store)).map(({ operation }) => Number(operation)) };
}

it('retiring an encryption key never drops previously retired keys, however many there are', async () => {
  const { store, kept } = await storeWith(40);
  await retireKeys(store, [key(40)], { now: 0, operation: '40' });

  expect(await kept()).toHaveLength(40);
  expect((await readRetiredKeys(store)).at(-1)?.secret.expose()).toBe(key(1).secret.expose());
});

it('pruning old retired keys keeps a key for as long as a listed backup needs it', async () => {
  const { store, kept } = await storeWith(5);
  const keys = [{ provider: 'secretbox', name: 'key2', fingerprint: cipherFingerprint(key(2)), objects: 1 }];
  await addBackups(store, [{ name: 'b', path: '', takenAt: '', node: '', bytes: 0, sha256: '', rules: [], keys }]);
  const labels = (...numbers: number[]) =>
    numbers.map((number) => expect.stringContaining(`secretbox:key2 (${cipherFingerprint(key(number)).slice(0, 16)}`));

  expect(await pruneRetiredKeys(store, { keep: 2, operation: '5' })).toEqual(labels(3, 1));
  expect(await pruneRetiredKeys(store, { keep: 2, operation: '5' })).toEqual(labels(3, 1));
  expect(await kept()).toEqual([5, 4, 2]);

  await unlistBackup(store, 'b');
  expect(await pruneRetiredKeys(store, { keep: 2, operation: '6' })).toEqual(labels(2));
  expect(await kept()).toEqual([5, 4]);
});

it('pruning keeps a key that no export holds', async () => {
  const { store, kept } = await storeWith(4, [1, 2]);

  await pruneRetiredKeys(store, { keep: 1, operation: '4' });

  expect(await kept()).toEqual([4, 3]);
});

it.each(['retired-keys.yaml', 'backups.yaml'])('pruning keys neither changes nor prints a damaged %s', async (name) => {
  const texts = new Map([[name, 'keys: [{secret: c2VjcmV0']]);

  const error = await pruneRetiredKeys(documentsIn(texts), { keep: 1, operation: 'a' }).catch(String);

  expect(error).toContain('is not valid YAML');
  expect(error).not.toContain('c2VjcmV0');
  expect([...texts.values()]).toEqual(['keys: [{secret: c2VjcmV0']);
});
