import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { keyThatOpensStart } from '../../pkg/etcd/ciphertext.ts';
import { keyThatOpens, takeCensus } from '../../pkg/etcd/index.ts';
import { createEncryptionKey } from '../../pkg/pki/index.ts';
import { snapshotOf } from './etcd-snapshot.ts';
import { storedValue } from './stored-value.ts';

describe.each(['secretbox', 'aescbc', 'aesgcm'] as const)('two %s encryption keys with the same name', (provider) => {
  const [old, current] = [1, 2].map((byte) =>
    createEncryptionKey(provider, 'key2', (size) => Buffer.alloc(size, byte)),
  );
  const entryOf = (name, key) => {
    const etcdKey = `/registry/secrets/a/${name}`;
    return { key: etcdKey, value: storedValue(etcdKey, { ...key, secret: key.secret.expose() }) };
  };

  it('are distinguished by decrypting either a whole stored value or only its start', () => {
    for (let index = 0; index < 300; index += 1) {
      const entry = entryOf(index, old);
      expect(keyThatOpens([current, old], entry)).toBe(old);
      expect(keyThatOpensStart([current, old], entry.value.subarray(0, -2))).toBe(old);
    }
  });

  it('decrypt neither a truncated value nor a value encrypted with a different key', () => {
    const { key, value } = entryOf('x', old);

    for (let end = 0; end < value.length; end += 1)
      expect(keyThatOpens([old], { key, value: value.subarray(0, end) })).toBeUndefined();
    expect(keyThatOpens([current], { key, value })).toBeUndefined();
  });

  it('decrypt a value stored under another key name, but a key with the matching name is preferred', () => {
    const renamed = { ...old, name: 'with:colon' };

    expect(keyThatOpens([renamed], entryOf('x', old))).toBe(renamed);
    expect(keyThatOpens([old, renamed], entryOf('x', renamed))).toBe(renamed);
  });

  it('have their objects counted separately in an etcd snapshot', async () => {
    const snapshot = snapshotOf('3.6.0', [entryOf('a', old), entryOf('b', current), entryOf('c', current)]);

    const { groups } = await takeCensus({ snapshot: () => Readable.from([snapshot]), keys: [current] });

    expect(groups.map(({ count, openedBy }) => [count, openedBy])).toEqual([
      [2, current],
      [1, undefined],
    ]);
  });
});
