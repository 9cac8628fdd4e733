import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, it } from 'vitest';
import { readBackupKeys } from '../../../internal/store/backup-keys.ts';
import { readHistory } from '../../../internal/store/cluster-history.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { readRetiredKeys } from '../../../internal/store/retired-keys.ts';
import { createEnvelope } from '../../../pkg/bundle/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { bundleFixture } from '../../builders/bundle.ts';
import { machineSecrets } from '../../builders/terraform.ts';
import { aCluster, exited } from './cli-cluster.ts';

const ROTATE = 'cluster rotate --only etcd-encryption --yes --follow --settle 1s';
const OTHER = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
const IMPORT = 'cluster import --dir imported --talosconfig talosconfig --offline --secrets';

it('no retired key or history is lost when an export is used as the bundle for the next rotation', async () => {
  const { ichor, path, read } = await aCluster(1);
  exited(await ichor(ROTATE));
  exited(await ichor('cluster bundle-export --to first.yaml'));
  for (const name of ['documents', 'operations', 'archive']) rmSync(join(path, name), { recursive: true });

  exited(await ichor('cluster bundle-export --to first.yaml --force'));

  writeFileSync(join(path, 'secrets.yaml'), read('first.yaml'));
  exited(await ichor(ROTATE));
  exited(await ichor('cluster bundle-export --to first.yaml --force'));
  exited(await ichor(`${IMPORT} first.yaml`));

  const store = await openEmbeddedStore({ directory: join(path, 'imported') });
  expect(read('first.yaml').match(/BEGIN ICHOR PRIVATE KEY/g)).toHaveLength(1);
  expect([(await readRetiredKeys(store)).length, (await readHistory(store)).changes.length]).toEqual([2, 2]);
});

it.each(['', ' --provider aesgcm --key-name gcm'])(
  'ichor cluster bundle-export warns that a reverted bundle is outdated, and does not overwrite a newer export (rotate%s)',
  async (options) => {
    const { ichor, path, read } = await aCluster(1);
    const before = read('secrets.yaml');
    exited(await ichor(ROTATE + options));
    exited(await ichor('cluster bundle-export --to current.yaml'));
    exited(await ichor(`cluster bundle-export --to current.age --recipient ${OTHER}`));
    const current = read('current.yaml');
    writeFileSync(join(path, 'secrets.yaml'), before);

    for (const format of ['original', 'talosctl']) {
      const run = await ichor(`cluster bundle-export --format ${format} --to ${format}.yaml -o json`);
      expect(JSON.parse(exited(run)).warnings[0]).toContain('outdated: a rotation has replaced its etcd-encryption');
    }
    exited(await ichor('cluster bundle-export --to current.yaml --force'), 'refused');
    exited(await ichor('cluster bundle-export --to current.age --force'), 'refused');
    expect(read('current.yaml')).toBe(current);
  },
);

it('a rotation prunes only the retired keys that an export holds, and that export then keeps them', async () => {
  const { ichor, path } = await aCluster(1);
  const retired = async (directory: string) => (await readRetiredKeys(await openEmbeddedStore({ directory }))).length;
  exited(await ichor(ROTATE));
  exited(await ichor(`cluster bundle-export --to nightly.age --force --recipient ${OTHER}`));
  expect(exited(await ichor(`${ROTATE} --keep-retired-keys 1`))).toContain('Warning: kept 2 retired keys, not 1');
  expect(await retired(path)).toBe(2);

  exited(await ichor('cluster bundle-export --to nightly.yaml --force'));
  exited(await ichor(`${ROTATE} --keep-retired-keys 1`));
  exited(await ichor('cluster bundle-export --to nightly.yaml --force'));
  exited(await ichor(`${IMPORT} nightly.yaml`));

  expect([await retired(path), await retired(join(path, 'imported'))]).toEqual([1, 3]);
});

it("the advice after an import of Terraform's JSON exports that layout, which imports as the same bundle", async () => {
  const { ichor, path, read } = await aCluster(1);
  writeFileSync(join(path, 'note.json'), JSON.stringify(machineSecrets(read('secrets.yaml'))));
  exited(await ichor(`${IMPORT} note.json`));

  const summary = exited(await ichor(`${ROTATE} --dir imported`));
  const advice = /Now stale: The Terraform .*note\.json.* ichor (cluster bundle-export .*)/.exec(summary);
  expect(advice?.[0]).not.toContain('state');
  const exported = JSON.parse(exited(await ichor(`${advice?.[1]} -o json`)));
  const piped = exited(await ichor('cluster bundle-export --dir imported --format terraform-json --to -'));
  exited(await ichor(`${IMPORT.replace('imported', 'again')} ${exported.path}`));

  expect([exported.path, exported.steps]).toEqual([expect.stringMatching(/\.json$/), undefined]);
  expect(read(basename(exported.path))).toBe(piped);
  expect(JSON.parse(piped)).toEqual(machineSecrets(read('imported/secrets.yaml')));
  expect(read('again/secrets.yaml')).toBe(read('imported/secrets.yaml'));
});

it('--force replaces an export in any format, unless the store is a stale copy, and keeps what a clone lacks', async () => {
  const { ichor, path, read } = await aCluster(1);
  const formats = [
    '',
    ` --recipient ${OTHER}`,
    ' --format talosctl',
    ' --format terraform-json',
    ' --format changed-fields',
    ' --format cluster-api prod',
  ];
  const files = () => readdirSync(join(path, 'out')).filter((name) => name !== '.gitignore');
  const texts = () => files().map((name) => read(`out/${name}`));
  async function exportAll(directory: string, exit?: string) {
    for (const [index, format] of formats.entries())
      exited(await ichor(`cluster bundle-export --dir ${directory}/prod --to out/${index} --force${format}`), exit);
  }
  function copy(to: string, ...more: string[]) {
    for (const name of ['secrets.yaml', 'operations', ...more])
      cpSync(join(path, name), join(path, to, 'prod', name), { recursive: true });
  }
  const rotate = ROTATE.replace('etcd-encryption', 'etcd-encryption,cluster-identity');
  for (const name of ['stale', 'current']) {
    exited(await ichor(rotate));
    copy(name, 'documents');
    await exportAll(name);
  }
  const before = texts();
  expect(before).toHaveLength(formats.length);

  await exportAll('stale', 'refused');
  expect(texts()).toEqual(before);

  copy('clone');
  await exportAll('clone');
  const kept = files().filter((name) => name.includes('.kept-'));
  expect(kept.map((name) => read(`out/${name}`))).toEqual([before[1]]);
  exited(await ichor(`${IMPORT} out/0`));
  const imported = await openEmbeddedStore({ directory: join(path, 'imported') });
  expect(await readRetiredKeys(imported)).toHaveLength(2);
  expect(await readBackupKeys(imported, (await imported.readBundle()).bundle)).toHaveLength(3);

  await exportAll('current');
  await exportAll('clone');
  expect(files()).toHaveLength(formats.length + 1);
});

it('--force keeps an encrypted export of an earlier release beside the new one, once', async () => {
  const { ichor, path, read } = await aCluster(1);
  const sealed = await createEnvelope({ recipients: [OTHER] }, { armored: true }).seal(
    Buffer.from(read('secrets.yaml')),
    '',
  );
  writeFileSync(join(path, 'old.age'), sealed);
  const line = `cluster bundle-export --to old.age --force --recipient ${OTHER}`;

  expect(exited(await ichor(line))).toContain('old.age.kept-');
  exited(await ichor(line));

  expect(
    readdirSync(path)
      .filter((name) => name.includes('.kept-'))
      .map((name) => read(name)),
  ).toEqual([String(sealed)]);
});

it('a bundle that is encrypted for two recipients can be rotated, exported and imported', async () => {
  const { ichor, path, read } = await aCluster(1);
  const identity = String(bundleFixture('identity.txt'));
  const recipients = [/age1\w+/.exec(identity)[0], OTHER];
  const both = `--identity key.txt --recipient ${recipients.join()}`;
  writeFileSync(join(path, 'key.txt'), identity);
  const sealed = await createEnvelope({ recipients }, { armored: true }).seal(Buffer.from(read('secrets.yaml')), '');
  writeFileSync(join(path, 'secrets.yaml'), sealed);

  expect(exited(await ichor(`${ROTATE} ${both}`))).toMatch(new RegExp(`bundle-export .*${both}`));
  exited(await ichor(`config apply --yes ${both}`));
  exited(await ichor(`cluster bundle-export --to export.age ${both}`));
  exited(await ichor(`${IMPORT} export.age --identity key.txt`));

  const credentials = { identity: Secret.of('age-identity', identity) };
  const store = await openEmbeddedStore({ directory: join(path, 'imported'), credentials });
  expect(await readRetiredKeys(store)).toHaveLength(1);
});
