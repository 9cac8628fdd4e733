import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { bundleFingerprint, openBundle } from '../../../pkg/bundle/index.ts';
import { JOIN_TARGETS, newJoinSecrets } from '../../../pkg/pki/index.ts';
import { bundleFixture } from '../../../test/builders/bundle.ts';
import { aTerraformState } from '../../../test/builders/terraform.ts';
import { folderOf } from '../../../test/support/folder.ts';
import { output } from '../../../test/support/run.ts';
import { retireBackupKey } from '../../store/backup-keys.ts';
import { openEmbeddedStore } from '../../store/index.ts';
import { recordsWarning } from './git-exposure.ts';
import { staleCopiesOf } from './stale-copies.ts';
import { findFiles, SEARCH_LIMITS } from './stale-files.ts';
import { terraformAddressOf } from './terraform-states.ts';

const bytes = bundleFixture('secrets-v1.14.txt');
const { bundle } = await openBundle(bytes, { path: 'secrets.yaml' });
const worker = `machine:\n  token: ${bundle.trustdToken.expose()}\ncluster:\n  id: ${bundle.clusterId}\n`;

async function repository(files: Record<string, string | Uint8Array>) {
  const folder = await folderOf({});
  for (const [name, content] of Object.entries({ '.git/HEAD': '', 'talos/secrets.yaml': bytes, ...files })) {
    mkdirSync(dirname(join(folder.path, name)), { recursive: true });
    writeFileSync(join(folder.path, name), content);
  }
  const store = await openEmbeddedStore({ directory: join(folder.path, 'talos') });
  const found = async () =>
    (await staleCopiesOf(store)).flatMap(({ what }) => what.split(', ').map((path) => relative(folder.path, path)));
  return { ...folder, store, found };
}

it('the search for stale copies of secrets finds files with any cluster secret, in any folder of the repository', async () => {
  const copies = {
    'nodes/eu/w1.yaml': worker,
    'talos/_out/aggregator.yaml': `key: ${btoa(bundle.aggregator.key.expose())}`,
    'talos/_out/bootstrap.txt': bundle.bootstrapToken.expose(),
    'talos/_out/discovery': bundle.clusterSecret.expose(),
    'talos/_out/encryption.yml': `secret: ${bundle.secretboxEncryptionSecret?.expose()}`,
    'talos/_out/etcd.yaml': `key: |\r\n${bundle.etcd.key.expose().replaceAll(/^(.+)$/gm, '    $1\r')}`,
    'talos/_out/kubernetes.key': bundle.kubernetes.key.expose(),
    'talos/_out/os.json': JSON.stringify({ key: bundle.talos.key.expose() }),
    'talos/_out/signer.pem': bundle.serviceAccount.privateKey.expose(),
    'talos/user-data-1.yaml': `value: ${btoa(`#${worker}`)}`,
    'talos/user-data-2.yaml': `value: ${btoa(`##${worker}`)}`,
    'talos/utf16.yaml': Buffer.from(`\ufeff${worker}`, 'utf16le'),
  };
  await using folder = await repository({
    ...copies,
    'talos/ca.crt': bundle.talos.certificate.pem,
    'talos/binary': Buffer.from([0xff, 0, 0xc3]),
    'talos/documents/retired-keys.yaml': `keys: []\n# ${bundle.trustdToken.expose()}`,
    'talos/secrets.previous-0123456789ab.yaml': bytes,
    'node_modules/w1.yaml': worker,
  });
  symlinkSync(folder.path, join(folder.path, 'loop'));

  expect(await folder.found()).toEqual(Object.keys(copies));
});

it('the search for stale copies of secrets finds an old worker config even after the join secrets in the bundle were replaced', async () => {
  await using folder = await repository({ 'talos/w1.yaml': worker });
  await folder.store.acquireLock({ purpose: 'a test' });
  await retireBackupKey(folder.store, bundle);
  await folder.store.replaceBundle(bundleFingerprint(bundle), { join: newJoinSecrets(JOIN_TARGETS) });

  expect(await folder.found()).toEqual(['talos/w1.yaml']);
});

it.each([{ depth: 0 }, { entries: 1 }, { files: 1 }, { bytes: 1 }])(
  'reports the search for stale files as incomplete when it reaches the limit %j',
  async (limit) => {
    await using folder = await repository({ 'a.yaml': 'a' });
    const search = { roots: [folder.path], skips: () => false };

    expect(await findFiles(search, () => true)).toMatchObject({ isComplete: true });
    expect(await findFiles({ ...search, limits: { ...SEARCH_LIMITS, ...limit } }, () => true)).toMatchObject({
      isComplete: false,
    });
  },
);

const git = (cwd: string, line: string) => output('sh', ['-ec', `rm -r .git; git init -q; ${line}`], { cwd });

it('warns of each plain copy that git would stage, also of the imported file', async () => {
  const files = Object.fromEntries(['a/tracked', 'b/new', 'c/ignored', 'source'].map((name) => [name, worker]));
  await using folder = await repository({ ...files, '.gitignore': 'ignored\ntracked\n' });
  const origin = { kind: 'machine-config', path: join(folder.path, 'source') };
  writeFileSync(join(folder.path, 'talos/imported-from.json'), JSON.stringify(origin));
  await git(folder.path, 'git add -f a source');

  expect((await staleCopiesOf(folder.store)).map(({ what, refresh }) => `${what}: ${refresh}`)).toEqual([
    expect.stringMatching(/source: Git tracks it/),
    expect.stringMatching(/a\/tracked: Git tracks it.*git rm --cached.*Regenerate it/),
    expect.stringMatching(/b\/new: Git does not ignore it/),
    expect.stringMatching(/c\/ignored: Regenerate it/),
  ]);
});

it('still warns of a copy and of the records if git fails', async () => {
  await using folder = await repository({ 'w1.yaml': worker });

  expect(await staleCopiesOf(folder.store)).toMatchObject([{ refresh: expect.stringMatching(/^Git failed/) }]);
  expect(await recordsWarning(folder.store.directory, { name: 'a' })).toHaveLength(1);
});

it('does not replace an imported file with the one from --to, which may be plain', async () => {
  await using folder = await repository({});
  const origin = { kind: 'bundle', path: join(folder.path, 'a.sops.yaml') };
  writeFileSync(join(folder.path, 'talos/imported-from.json'), JSON.stringify(origin));

  const copies = await staleCopiesOf(folder.store, { spec: { rotation: { to: { name: 'next.yaml' } } } });

  expect(copies).toMatchObject([{ refresh: expect.not.stringContaining('next.yaml'), export: { format: 'original' } }]);
});

it.each([
  ['', [expect.stringMatching(/operations\/a.yaml and audit.jsonl .* public repository/)]],
  ['talos/', []],
])('says what a commit of the records reveals, unless git ignores them (%j)', async (rule, warnings) => {
  await using folder = await repository({ '.gitignore': rule });
  await git(folder.path, ':');

  expect(await recordsWarning(folder.store.directory, { name: 'a' })).toEqual(warnings);
});

it("says to hold applies for a Terraform state, and finds this cluster's address in a module", async () => {
  const other = bytes.toString().replaceAll(/: \S+/g, ': other');
  const state = aTerraformState({ lab: other, prod: bytes.toString() });
  await using folder = await repository({ 'infra/terraform.tfstate': state, 'infra/terraform.tfstate.backup': state });
  await git(folder.path, 'echo infra >.gitignore');
  const address = 'module.talos.talos_machine_secrets.this["prod"]';

  expect(await staleCopiesOf(folder.store)).toMatchObject([
    {
      what: expect.stringContaining(`(${address})`),
      refresh: expect.stringMatching(/^Do not apply/),
      export: { format: 'terraform' },
    },
  ]);
  await folder.store.acquireLock({ purpose: 'a test' });
  await folder.store.replaceBundle(bundleFingerprint(bundle), { join: newJoinSecrets(JOIN_TARGETS) });
  expect(await terraformAddressOf(folder.store, folder.store.directory)).toBe(address);
});

it('suggests no export for a Terraform state that only holds machine configs', async () => {
  await using folder = await repository({ 'a.tfstate': JSON.stringify({ version: 4, resources: [{ worker }] }) });
  await git(folder.path, 'echo a.tfstate >.gitignore');

  const [copy] = await staleCopiesOf(folder.store);

  expect([copy.refresh, copy.export]).toEqual([expect.stringMatching(/^Do not apply/), undefined]);
});
