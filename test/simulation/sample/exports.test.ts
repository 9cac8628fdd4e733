import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readHistory } from '../../../internal/store/cluster-history.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { readRetiredKeys } from '../../../internal/store/retired-keys.ts';
import { createEnvelope } from '../../../pkg/bundle/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { bundleFixture } from '../../builders/bundle.ts';
import { aCluster, exited } from './cli-cluster.ts';

const ROTATE = 'cluster rotate --only etcd-encryption --yes --follow --settle 1s';
const OTHER = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
const IMPORT = 'cluster import --dir imported --talosconfig talosconfig --offline --secrets';

it('no retired key or history is lost when an export is used as the bundle for the next rotation', async () => {
  const { ichor, path, read } = await aCluster(1);
  exited(await ichor(ROTATE));
  exited(await ichor('cluster bundle-export --to first.yaml'));
  for (const name of ['documents', 'operations', 'archive']) rmSync(join(path, name), { recursive: true });

  const lacking = await ichor('cluster bundle-export --to first.yaml --force');
  exited(lacking, 'refused');
  expect(lacking.stderr).toContain('has retired keys of this cluster that this store lacks');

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

it('a bundle that is encrypted for two recipients can be rotated, exported and imported', async () => {
  const { ichor, path, read } = await aCluster(1);
  const identity = String(bundleFixture('identity.txt'));
  const recipients = [/age1\w+/.exec(identity)[0], OTHER];
  const both = `--identity key.txt --recipient ${recipients.join()}`;
  writeFileSync(join(path, 'key.txt'), identity);
  const sealed = await createEnvelope({ recipients }, { armored: true }).seal(Buffer.from(read('secrets.yaml')), '');
  writeFileSync(join(path, 'secrets.yaml'), sealed);

  expect(exited(await ichor(`${ROTATE} ${both}`))).toMatch(new RegExp(`bundle-export --to FILE .*${both}`));
  exited(await ichor(`config apply --yes ${both}`));
  exited(await ichor(`cluster bundle-export --to export.age ${both}`));
  exited(await ichor(`${IMPORT} export.age --identity key.txt`));

  const credentials = { identity: Secret.of('age-identity', identity) };
  const store = await openEmbeddedStore({ directory: join(path, 'imported'), credentials });
  expect(await readRetiredKeys(store)).toHaveLength(1);
});
