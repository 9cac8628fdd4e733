import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { deriveKey } from './derived-key.ts';
import { Secret } from './secret.ts';

const page = readFileSync(new URL('../../docs/reference/key-derivation.md', import.meta.url), 'utf8');
const [root = '', seed = ''] = page.match(/[0-9a-f]{64}/g) ?? [];
const rootOf = (hex: string): Secret => Secret.of('derivation-root', Buffer.from(hex, 'hex').toString('base64'));

it('derives encryption keys from a root secret and seed that match the test vectors in the docs', () => {
  const rows = page.match(/^\| group-.*/gm) ?? [];

  expect(rows).toHaveLength(5);
  for (const row of rows) {
    const [replicationGroupID = '', dimension = '', revision, provider = '', key, check] = row.match(/[^|`\s]+/g) ?? [];
    const { secret, checkValue, name } = deriveKey(rootOf(root), {
      replicationGroupID,
      dimension,
      revision: Number(revision),
      provider,
      seed,
    });
    expect([secret.expose(), checkValue, name]).toEqual([key, check, `r${revision}-${check?.slice(0, 8)}`]);
  }
});

it('refuses to derive a key from a root secret of less than 32 bytes', () => {
  const inputs = { replicationGroupID: 'g', dimension: 'd', revision: 1, provider: 'secretbox', seed };

  expect(() => deriveKey(rootOf(root.slice(2)), inputs)).toThrow('at least 32');
});
