import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { keyThatOpensStart } from '../../pkg/etcd/ciphertext.ts';
import { keyThatOpens, takeCensus } from '../../pkg/etcd/index.ts';
import { createEncryptionKey } from '../../pkg/pki/index.ts';
import { snapshotOf } from './etcd-snapshot.ts';
import { storedValue } from './stored-value.ts';

describe.each(['secretbox', 'aescbc', 'aesgcm'] as const)('finding the %s key that decrypts etcd data', (provider) => {
  const [old, current] = [1, 2].map((byte) =>
    createEncryptionKey(provider, 'key2', (size) => Buffer.alloc(size, byte)),
  );
  const entryOf = (name, key) => {
    const etcdKey = `/registry/secrets/a/${name}`;
    return { key: etcdKey, value: storedValue(etcdKey, { ...key, secret: key.secret.expose() }) };
  };

  it('picks the right one of two keys with the same name, from the whole value or only its first bytes', () => {
    for (let index = 0; index < 300; index += 1) {
      const entry = entryOf(index, old);
      expect(keyThatOpens([current, old], entry)).toBe(old);
      expect(keyThatOpensStart([current, old], entry.value.subarray(0, -2))).toBe(old);
    }
  });

  it('finds no key if the value is truncated, or if the only candidate has the right name but the wrong secret', () => {
    const { key, value } = entryOf('x', old);

    for (let end = 0; end < value.length; end += 1)
      expect(keyThatOpens([old], { key, value: value.subarray(0, end) })).toBeUndefined();
    expect(keyThatOpens([current], { key, value })).toBeUndefined();
  });

  it('accepts a renamed copy of the right key, but prefers the copy whose name is stored in the value', () => {
    const renamed = { ...old, name: 'with:colon' };

    expect(keyThatOpens([renamed], entryOf('x', old))).toBe(renamed);
    expect(keyThatOpens([old, renamed], entryOf('x', renamed))).toBe(renamed);
  });

  it('counts the objects in an etcd snapshot separately for two keys with the same name', async () => {
    const snapshot = snapshotOf('3.6.0', [entryOf('a', old), entryOf('b', current), entryOf('c', current)]);

    const { groups } = await takeCensus({ snapshot: () => Readable.from([snapshot]), keys: [current] });

    expect(groups.map(({ count, openedBy }) => [count, openedBy])).toEqual([
      [2, current],
      [1, undefined],
    ]);
  });
});
