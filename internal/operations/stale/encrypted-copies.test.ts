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
  const said = async (targets = ['talos'], compromised = false) => {
    const spec = { type: 'Rotation', rotation: { targets, compromised }, caRotation: { targets } };
    const store = await open();
    const copies = await staleCopiesOf(store, { spec });
    return {
      risks: (await readReaders(store, spec)).found.map(({ text }) => text),
      advice: copies.map(({ refresh }) => refresh),
      stale: copies.map(({ what }) => what.replaceAll(`${folder.path}/`, '')),
    };
  };
  return { ...folder, open, said };
}

describe('a plain bundle beside an encrypted one', () => {
  it.each([
    ['staging.sops.yaml', sops],
    ['secrets.sops.yaml', keysOnly],
    ['bundle', sops],
    ['keys.yaml', talm],
    ['vault.yml', vault],
    ['keys.bin', age],
    ['locked', gitCrypt],
    ['as-large-as-with-ml-dsa-87', Buffer.concat([gitCrypt], 22_000)],
  ])("names %s, which may be another cluster's, without a command that overwrites it", async (name, content) => {
    await using folder = await repository({ 'prod/secrets.yaml': plain, [`prod/${name}`]: content });

    expect(await folder.said()).toEqual({
      risks: [],
      advice: ["It is encrypted. If it is this cluster's, update it from the new bundle before you decrypt it again."],
      stale: [`prod/${name}`],
    });
  });

  it("names the one in the cluster directory, and not another cluster's", async () => {
    await using folder = await repository({ 'prod/secrets.yaml': plain, 'prod/git/a.yaml': sops, 'lab/b.yaml': sops });

    expect((await folder.said()).stale).toEqual(['prod/git/a.yaml']);
  });

  it('names those of the whole work tree if the cluster directory has none', async () => {
    await using folder = await repository({ 'prod/secrets.yaml': plain, 'a/b/c.yaml': sops, 'talos/d.yaml': sops });

    expect((await folder.said()).stale).toEqual(['a/b/c.yaml, talos/d.yaml']);
  });

  it('is warned after a leak of the keys that open it', async () => {
    await using folder = await repository({ 'prod/secrets.yaml': plain, 'prod/a.yaml': sops });

    expect((await folder.said(['talos'], true)).risks).toEqual([expect.stringContaining('opens a.yaml has leaked')]);
  });

  it("is not warned of Ichor's own files, exports or unrelated secrets", async () => {
    await using folder = await repository({
      'prod/secrets.yaml': plain,
      'prod/archive/secrets-0123456789ab.sops.yaml': keysOnly,
      'prod/archive/secrets-revoked-0123456789ab.sops.yaml': keysOnly,
      'prod/prod-export-20260131-120000-3fa9c1.yaml.age': age,
      'lab/secrets.previous-0123456789ab.yaml': sops,
      'prod/wifi.age': 'age-encryption.org/v1\n-> X25519 AAAA\n',
      'prod/patch.yaml': `machine:\n  network: ${VALUE}\n${METADATA}`,
      'apps/unrelated.age': age,
    });

    expect(await folder.said()).toEqual({ risks: [], advice: [], stale: [] });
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
