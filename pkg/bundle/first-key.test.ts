import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { bundleFixture } from '../../test/builders/bundle.ts';
import { aTerraformState } from '../../test/builders/terraform.ts';
import { createEncryptionKey } from '../pki/index.ts';
import {
  createKeyRotationRecord,
  keyRecordStanding,
  openBundle,
  parseKeyRotationRecord,
  writeKeyRotationRecord,
} from './index.ts';

const text = bundleFixture('secrets-v1.14.txt').toString();
const LINE = /^ +secretboxencryptionsecret: .*\n/m;
const [, , { instances }] = JSON.parse(aTerraformState({ text })).resources;

it.each([
  ['no field', text.replace(LINE, '')],
  ['an empty field', text.replace(LINE, '    secretboxencryptionsecret:\n')],
  ['an empty string', text.replace(LINE, '    secretboxencryptionsecret: ""\n')],
  ['CRLF', text.replace(LINE, '').replaceAll('\n', '\r\n')],
  ['JSON', JSON.stringify(parse(text.replace(LINE, '')))],
  ['null in Terraform', JSON.stringify(instances[0]).replace(/(?<="secretbox_encryption_secret":)"[^"]+"/, 'null')],
])('an encryption key can be added to a bundle that has none (%s)', async (_form, keyless) => {
  const before = await openBundle(Buffer.from(keyless), { path: 'secrets.yaml' });
  const keys = { 'etcd-encryption': createEncryptionKey('secretbox', 'key2') };
  const record = writeKeyRotationRecord(createKeyRotationRecord(before.bundle, keys));

  const after = before.replace(keys);

  const standings = [before, after].map(({ bundle }) =>
    keyRecordStanding(parseKeyRotationRecord(record, 'record', bundle), bundle),
  );
  expect(standings).toEqual([{ 'etcd-encryption': 'pending' }, { 'etcd-encryption': 'replaced' }]);
});
