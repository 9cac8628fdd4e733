import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { type Census, takeCensus } from '../../pkg/etcd/index.ts';
import { objectsNotUnder, objectsUnder } from '../../test/support/census.ts';
import { snapshotOf } from './etcd-snapshot.ts';

function snapshotWith(entries: readonly (readonly [string, string])[]): Buffer {
  return snapshotOf(
    '3.6.0',
    entries.map(([key, value]) => ({ key, value: Buffer.from(value) })),
  );
}

function censusOf(bytes: Buffer, watch: string[] = []): Promise<Census> {
  return takeCensus({ snapshot: () => Readable.from([bytes.subarray(0, -5), bytes.subarray(-5)]), watch });
}

describe('counting the objects in an etcd snapshot by encryption key', () => {
  it('counts only the newest revision of each object', async () => {
    const old = Array.from(
      { length: 700 },
      (_, index) => [`/registry/secrets/a/s${index}`, 'k8s:enc:secretbox:v1:key2:x'] as const,
    );

    const census = await censusOf(snapshotWith([...old, ['/registry/secrets/a/s0', 'k8s:enc:aesgcm:v1:key2:x']]), [
      '/registry/secrets/a/s0',
    ]);

    expect(objectsUnder(census, { provider: 'secretbox', keyName: 'key2' }).count).toBe(699);
    expect(census.watched).toEqual({ '/registry/secrets/a/s0': { provider: 'aesgcm', keyName: 'key2' } });
  });

  it('recognizes KMS keys, key names that contain a colon, and objects under a custom etcd prefix', async () => {
    const census = await censusOf(
      snapshotWith([
        ['/other/secrets/a/b', 'k8s:enc:aescbc:v1:a:b:x'],
        ['/registry/secrets/a/b', 'k8s:enc:kms:v2:vault:\x0a\x01x\x12\x02id'],
      ]),
    );

    expect(objectsUnder(census, { provider: 'aescbc', keyName: 'a:b' }).count).toBe(1);
    expect(census.groups[1]).toMatchObject({ provider: 'kms', keyName: 'vault', kmsKeyId: 'id' });
  });

  it('distinguishes a custom resource from a built-in one of the same name', async () => {
    const census = await censusOf(
      snapshotWith([
        ['/registry/minions/a', 'k8s'],
        ['/registry/example.com/nodes/a', '{}'],
      ]),
    );
    const plain = (group: string) =>
      objectsNotUnder(census, { provider: 'aesgcm', keyName: 'k' }, [{ group, plural: 'nodes' }]).examples;

    expect([plain(''), plain('example.com')]).toEqual([['/registry/minions/a'], ['/registry/example.com/nodes/a']]);
  });

  const whole = snapshotWith([['/registry/secrets/a/b', 'k8s']]);
  const summed = (bytes: Buffer): Buffer => Buffer.concat([bytes, createHash('sha256').update(bytes).digest()]);

  it.each([
    ['an empty stream', Buffer.alloc(0), 'checksum'],
    ['a truncated stream', whole.subarray(0, -100), 'checksum'],
    ['another kind of file', summed(Buffer.alloc(8_192)), 'not a bbolt database'],
    ['a database with pages missing', summed(whole.subarray(0, 5 * 4_096)), 'beyond the end'],
  ])('refuses %s instead of counting 0 objects', async (_name, bytes, why) => {
    await expect(censusOf(bytes)).rejects.toMatchObject({
      kind: 'bad-snapshot',
      message: expect.stringContaining(why),
    });
  });
});
