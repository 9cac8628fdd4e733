import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { bundleFixture } from '../../../test/builders/bundle.ts';
import { folderOf } from '../../../test/support/folder.ts';
import { openEmbeddedStore } from '../../store/index.ts';
import { readReaders } from './bundle-readers.ts';
import { staleCopiesOf } from './stale-copies.ts';

const plain = bundleFixture('secrets-v1.14.txt').toString();
const VALUE = 'ENC[AES256_GCM,data:AAAA,iv:AA,tag:AA,type:str]';
const METADATA = `sops:\n  mac: ${VALUE}\n`;
const sops = plain.replaceAll(/: \S+/g, `: ${VALUE}`) + METADATA;
const keysOnly = plain.replaceAll(/(key|secret|token): \S+/g, `$1: ${VALUE}`) + METADATA;
const talm = plain.replaceAll(/: \S+/g, ': ENC[AGE,data:AAAA]');
const age = bundleFixture('secrets-identity.age');
const gitCrypt = Buffer.concat([Buffer.from('\0GITCRYPT\0'), age]);
const vault = `$ANSIBLE_VAULT;1.1;AES256\n${'3132'.repeat(plain.length)}\n`;

async function repository(files: Record<string, string | Uint8Array>) {
  const folder = await folderOf({});
  for (const [name, content] of Object.entries({ '.git/HEAD': '', ...files })) {
    mkdirSync(dirname(join(folder.path, name)), { recursive: true });
    writeFileSync(join(folder.path, name), content);
  }
  const open = () => openEmbeddedStore({ directory: join(folder.path, 'prod') });
  const said = async (targets = ['talos']) => {
    const [store, spec] = [await open(), { type: 'Rotation', rotation: { targets }, caRotation: { targets } }];
    const { found, encrypt } = await readReaders(store, spec);
    const stale = (await staleCopiesOf(store, { spec })).map(({ what }) => what.replaceAll(`${folder.path}/`, ''));
    return { risks: found.filter(({ rank }) => rank === 'risk').map(({ text }) => text), encrypt, stale };
  };
  return { ...folder, open, said };
}

describe('a plain bundle beside an encrypted one', () => {
  it.each([
    ['secrets.enc.yaml', sops, 'sops edit /'],
    ['secrets.encrypted.yaml', sops, 'sops edit /'],
    ['secrets.sops.yaml', keysOnly, 'sops edit /'],
    ['bundle', sops, 'sops edit --input-type yaml --output-type yaml /'],
    ['keys.yaml', talm, 'talm init --encrypt'],
    ['vault.yml', vault, 'ansible-vault encrypt --output /'],
    ['keys.bin', age, 'encrypt it again.'],
    ['locked', gitCrypt, 'encrypt it again.'],
  ])('gets one warning and one step that name %s', async (name, content, step) => {
    await using folder = await repository({ 'prod/secrets.yaml': plain, [`prod/${name}`]: content });

    expect(await folder.said()).toEqual({
      risks: [expect.stringMatching(`${name}.* would destroy the new keys`)],
      encrypt: expect.stringContaining(step),
      stale: [`prod/${name}`],
    });
  });

  it("names the nearest, and not another cluster's", async () => {
    await using folder = await repository({ 'prod/secrets.yaml': plain, 'prod/git/a.yaml': sops, 'lab/b.yaml': sops });

    expect((await folder.said()).stale).toEqual(['prod/git/a.yaml']);
  });

  it.each([[['secrets/prod.yaml']], [['prod/a.yaml', 'prod/b.yaml']]])(
    'gets no command that overwrites %j, which may hold the keys of another cluster',
    async (names) => {
      await using folder = await repository({
        'prod/secrets.yaml': plain,
        ...Object.fromEntries(names.map((name) => [name, sops])),
      });

      const { risks, encrypt, stale } = await folder.said();

      expect([risks.length, stale]).toEqual([1, names]);
      expect(encrypt).toMatch(/^If secrets.yaml comes from .*, encrypt it again\.$/);
    },
  );

  it("is not warned of Ichor's own files, exports or unrelated secrets", async () => {
    await using folder = await repository({
      'prod/secrets.yaml': plain,
      'prod/archive/secrets-0123456789ab.sops.yaml': keysOnly,
      'prod/archive/secrets-revoked-0123456789ab.sops.yaml': keysOnly,
      'prod/prod-export-20260131-120000-3fa9c1.yaml.age': age,
      'prod/wifi.age': 'age-encryption.org/v1\n-> X25519 AAAA\n',
      'prod/patch.yaml': `machine:\n  network: ${VALUE}\n${METADATA}`,
      'apps/unrelated.age': age,
    });

    expect(await folder.said()).toEqual({ risks: [], encrypt: undefined, stale: [] });
  });
});

it('an encrypted machine config is stale after any rotation, and a talosconfig after that of its CA', async () => {
  await using folder = await repository({
    'prod/secrets.yaml': plain,
    'prod/admin.yaml': `context: ${VALUE}\ncontexts: {}\n${METADATA}`,
    'prod/nodes/a.yaml': `machine:\n  token: ${VALUE}\ncluster: {}\n${METADATA}---\nkind: ${VALUE}\n${METADATA}`,
  });

  expect((await folder.said(['talos'])).stale).toEqual(['prod/admin.yaml, prod/nodes/a.yaml']);
  expect((await folder.said(['etcd'])).stale).toEqual(['prod/nodes/a.yaml']);
});

it.each([
  ['secrets.encrypted.yaml', sops, /is one, encrypted with SOPS.*cluster import --secrets \S+\/secrets.encrypted.yaml/],
  ['keys.bin', age, /keys.bin may be one, encrypted with age.*cluster import --secrets/],
  ['keys.yaml', talm, /keys.yaml is encrypted with talm. Run talm init --decrypt/],
  ['vault.yml', vault, /vault.yml is encrypted with Ansible Vault/],
])('a directory without a bundle of a usual name is told of %s', async (name, content, advice) => {
  await using folder = await repository({ [`prod/${name}`]: content });

  await expect(folder.open()).rejects.toThrow(advice);
});

it.each([
  ['git-crypt', gitCrypt],
  ['talm', talm],
  ['Ansible Vault', vault],
])('the error for a bundle or a talosconfig names %s', async (tool, content) => {
  await using folder = await repository({ 'prod/secrets.yaml': content, 'prod/talosconfig': content });
  const store = await folder.open();

  await expect(store.readBundle()).rejects.toThrow(`is encrypted with ${tool}`);
  await expect(store.readTalosconfig()).rejects.toThrow(`is encrypted with ${tool}`);
});
