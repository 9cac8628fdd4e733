import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { exportStore } from '../../../internal/operations/export/write-export.ts';
import { createClusterDirectory } from '../../../internal/operations/import/create-directory.ts';
import { addChanges, readHistory } from '../../../internal/store/cluster-history.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { readExport } from '../../../internal/store/read-export.ts';
import { readCurrentLayout, readRetiredKeys, retireKeys } from '../../../internal/store/retired-keys.ts';
import { extractBundle, openBundle } from '../../../pkg/bundle/index.ts';
import { IDENTITY, layoutPatch } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey } from '../../../pkg/pki/index.ts';
import { aNewCa, bundleFixture } from '../../builders/bundle.ts';
import { historyOf } from '../../builders/history.ts';
import { aTerraformState } from '../../builders/terraform.ts';
import { folderOf } from '../../support/folder.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';
import { aSopsUser, type SopsUser } from '../../support/sops.ts';

const plain = bundleFixture('secrets-v1.14.txt').toString();
const [first, second, third] = [await aSopsUser(), await aSopsUser(), await aSopsUser()];
const age = `${first.recipient},${second.recipient}`;
const path = 'secrets.yaml';

async function encrypted(rule: object, text = plain, name = path): Promise<Buffer> {
  await using folder = await folderOf({
    '.sops.yaml': JSON.stringify({ creation_rules: [rule], stores: { yaml: { indent: 2 } } }),
    [name]: text,
  });
  return Buffer.from(await output('sops', ['encrypt', name], { cwd: folder.path }));
}

function decrypted(input: Uint8Array, { env }: Pick<SopsUser, 'env'>, type = 'yaml'): Promise<string> {
  return output('sops', ['decrypt', '--input-type', 'yaml', '--output-type', type], { env, input });
}

/** Returns a SOPS file's text without the parts that change on every encryption, such as ciphertexts. */
function outline(bytes: Uint8Array): string {
  return Buffer.from(bytes)
    .toString()
    .replace(/ENC\[.*?\]|-----BEGIN.*?-----END|lastmodified[^\n]*|LS0t\S+/gs, '');
}

describeReal('Ichor, with a SOPS-encrypted bundle', { programs: ['sops', 'git'] }, () => {
  it.each([
    {},
    { encrypted_regex: '^(key|secret.*|.*token)$', mac_only_encrypted: true },
    { unencrypted_regex: '^(crt|id)$' },
  ])('keeps the recipients, layout and SOPS rules %j on a write, ignoring SOPS_AGE_RECIPIENTS', async (rules) => {
    const before = await encrypted({ age, ...rules }, `# production\n${plain}`);
    const etcd = await aNewCa('etcd');
    const document = await openBundle(before, { path, env: { ...first.env, SOPS_AGE_RECIPIENTS: third.recipient } });

    const after = await document.replace({ etcd }).write();

    expect(outline(after)).toBe(outline(before));
    expect(parse(await decrypted(after, second)).certs.etcd.key).toBe(btoa(etcd.key.expose()));
    await expect(decrypted(after, third)).rejects.toThrow();
  });

  it('keeps key groups and their threshold', async () => {
    const groups = [first, second, third].map(({ recipient }) => ({ age: [recipient] }));
    const both = (a: SopsUser, b: SopsUser) => ({
      env: { ...a.env, SOPS_AGE_KEY: `${a.env.SOPS_AGE_KEY}\n${b.env.SOPS_AGE_KEY}` },
    });
    const document = await openBundle(await encrypted({ key_groups: groups, shamir_threshold: 2 }), {
      path,
      ...both(first, second),
    });

    const record = await document.seal(Buffer.from('new keys'), 'rotation.yaml');

    expect(await decrypted(record, both(second, third), 'binary')).toBe('new keys');
    await expect(decrypted(record, first)).rejects.toThrow();
  });

  it('encrypts the whole rotation record in a directory of the topf tool, although the SOPS rules cover only some fields', async () => {
    await using folder = await folderOf({
      'topf.yaml': 'nodes: [{host: a, ip: 127.0.0.2, role: control-plane}, {host: b, role: worker}]',
    });
    writeFileSync(join(folder.path, 'secrets.sops.yaml'), await encrypted({ age, encrypted_regex: '^key$' }));
    const store = await openEmbeddedStore({ directory: folder.path, credentials: first });

    await store.writeDocument('keyrotation.yaml', 'secret: new-key');

    const stored = readFileSync(join(folder.path, 'keyrotation.yaml'));
    expect(stored.includes('new-key')).toBe(false);
    expect(await decrypted(stored, second, 'binary')).toBe('secret: new-key');
    expect(await store.endpoints()).toEqual(['127.0.0.2']);
  });

  it('exports retired keys in a file that sops decrypts to a bundle, and leaves none of them plain', async () => {
    await using folder = await folderOf({});
    writeFileSync(join(folder.path, 'secrets.sops.yaml'), await encrypted({ age, encrypted_regex: '^key$' }));
    const store = await openEmbeddedStore({ directory: folder.path, credentials: first });
    await retireKeys(store, [createEncryptionKey('aesgcm', 'old')], { now: 0, operation: 'earlier' });

    const { bytes } = await exportStore(store, await store.readBundle(), { path });

    expect(Buffer.from(bytes).toString()).not.toMatch(/^ *#(?!ENC\[)/m);
    expect(parse(await decrypted(bytes, second))).toEqual(parse(plain));
    const { documents } = await readExport(await openBundle(bytes, { path, ...second }));
    expect(documents.get('retired-keys.yaml')).toBe(await store.readDocument('retired-keys.yaml'));
  });

  it('writes an encryption patch that git does not ignore and that sops decrypts to a Talos patch', async () => {
    await using folder = await folderOf({});
    const git = (...args: string[]) => output('git', args, { cwd: folder.path });
    await git('init');
    writeFileSync(join(folder.path, 'secrets.sops.yaml'), await encrypted({ age, encrypted_regex: '^key$' }));
    const store = await openEmbeddedStore({ directory: folder.path, credentials: first });
    const key = createEncryptionKey('aesgcm', '2026');
    const layout = [{ resources: ['secrets', '*.apps'], ciphers: [key, IDENTITY] }];
    const file = join(folder.path, 'documents', 'encryption-patch.yaml');
    // Writes the patch as earlier versions did: encrypted as one opaque value, and excluded from git.
    mkdirSync(dirname(file));
    writeFileSync(file, await (await store.readBundle()).seal(Buffer.from('a: 1'), file));
    writeFileSync(join(folder.path, '.git', 'info', 'exclude'), '/documents/encryption-patch.yaml\n');
    expect(await store.readDocument('encryption-patch.yaml')).toBe('a: 1');

    await store.writeDocument('encryption-patch.yaml', layoutPatch(layout));

    await git('add', '-A');
    expect((await git('ls-files')).trim().split('\n')).toEqual([
      'documents/encryption-patch.yaml',
      'secrets.sops.yaml',
    ]);
    expect(readFileSync(file, 'utf8')).not.toContain(key.secret.expose());
    const values = (text: string) => parseAllDocuments(text).map((document) => document.toJS());
    expect(values(await output('sops', ['-d', file], { env: second.env }))).toEqual(values(layoutPatch(layout)));
    const { bundle } = await store.readBundle();
    expect(layoutPatch(await readCurrentLayout(store, bundle))).toBe(layoutPatch(layout));
  });

  it('re-encrypts stored documents when a plain bundle is encrypted, and when a recipient is added', async () => {
    await using folder = await folderOf({ [path]: plain });
    const open = (user: SopsUser) => openEmbeddedStore({ directory: folder.path, credentials: { env: user.env } });
    await (await open(first)).writeDocument('retired-keys.yaml', 'keys: []');

    for (const recipients of [first.recipient, age]) {
      writeFileSync(join(folder.path, path), await encrypted({ age: recipients }));
      const store = await open(first);
      await store.acquireLock({ purpose: 'a test' });
      await store.releaseLock();
    }

    expect(await decrypted(readFileSync(join(folder.path, 'documents', 'retired-keys.yaml')), second, 'binary')).toBe(
      'keys: []',
    );
  });

  it.each([
    ['only a history', []],
    ['retired keys', [createEncryptionKey('secretbox', 'old')]],
  ])('exports the bundle with %s and imports that export, without writing plain text', async (_what, keys) => {
    await using folder = await folderOf({});
    writeFileSync(join(folder.path, path), await encrypted({ age, encrypted_regex: '^key$' }));
    const credentials = { env: first.env };
    const store = await openEmbeddedStore({ directory: folder.path, credentials });
    await addChanges(store, historyOf('a>b'), { recalled: true });
    await retireKeys(store, keys, { now: 1, operation: 'rotate' });

    const { bytes } = await exportStore(store, await store.readBundle(), { path: 'export' });
    const [directory, document] = [join(folder.path, 'imported'), await openBundle(bytes, { path, ...credentials })];
    await createClusterDirectory(directory, { document, talosconfig: '', talosconfigPath: '', origin: undefined });

    const imported = await openEmbeddedStore({ directory, credentials });
    expect(Buffer.from(bytes).toString()).not.toContain('ICHOR');
    expect(parse(await decrypted(readFileSync(join(directory, path)), second))).toEqual(parse(plain));
    expect((await readHistory(imported)).changes).toEqual(historyOf('a>b'));
    expect(await readRetiredKeys(imported)).toHaveLength(keys.length);
  });

  it.each(['state.json', 'terraform.tfstate'])('keeps the bundle encrypted on import from %s', async (name) => {
    const state = await encrypted({ age }, aTerraformState({ prod: plain }), name);

    const { document } = await extractBundle(state, { path: name, env: first.env });

    expect(parse(await decrypted(await document.write(), second))).toEqual(parse(plain));
  });

  it('writes nothing if the SOPS rules would leave a CA key unencrypted', async () => {
    const document = await openBundle(await encrypted({ age, encrypted_regex: '^secret$' }), { path, env: first.env });

    await expect(document.seal(Buffer.from('new keys'), 'rotation.yaml')).rejects.toThrow(
      'leave a private key unencrypted',
    );
  });

  it('finds an unencrypted key under a long PEM label', async () => {
    const label = btoa('-----BEGIN POST-QUANTUM ML-DSA-65 SEED PRIVATE KEY-----\n');
    const text = `${plain}spare_unencrypted: ${label}\n`;
    const document = await openBundle(await encrypted({ age }, text), { path, env: first.env });

    await expect(document.seal(Buffer.from('new keys'), 'rotation.yaml')).rejects.toThrow(
      'leave a private key unencrypted',
    );
  });

  it('explains why decryption fails: the age key is wrong, sops is not installed, or the file was modified', async () => {
    const bytes = await encrypted({ age });
    const modified = Buffer.from(bytes.toString().replace(/ {2}id: .*\n/, ''));

    await expect(openBundle(bytes, { path, env: third.env })).rejects.toThrow(/sops cannot decrypt it: .*data key/);
    await expect(openBundle(bytes, { path, env: { PATH: '/nonexistent' } })).rejects.toThrow('Install sops 3.10');
    await expect(openBundle(modified, { path, env: first.env })).rejects.toThrow('MAC mismatch');
  });
});
