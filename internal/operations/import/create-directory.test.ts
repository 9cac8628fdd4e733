import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { createEnvelope, openBundle } from '../../../pkg/bundle/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { bundleFixture } from '../../../test/builders/bundle.ts';
import { aFolder } from '../../../test/builders/cli.ts';
import { attach } from '../../store/attachments.ts';
import { openEmbeddedStore } from '../../store/index.ts';
import { createClusterDirectory } from './create-directory.ts';

const BUNDLE = String(bundleFixture('secrets-v1.14.txt'));
const RECORD = 'key: pending-key\n';
const EXPORT = Buffer.from(attach(BUNDLE, new Map([['keyrotation.yaml', RECORD]])));
const identity = Secret.of('age-identity', String(bundleFixture('identity.txt')));
const recipients = [/age1\w+/.exec(identity.expose())?.[0] ?? ''];

async function importInto(directory: string, bytes: Uint8Array, encryptFor?: readonly string[]) {
  const document = await openBundle(bytes, { path: 'export.yaml', identity });
  return createClusterDirectory(directory, {
    document,
    talosconfig: '',
    talosconfigPath: '',
    origin: undefined,
    recipients: encryptFor,
  });
}

it.each([
  [
    'the export is encrypted',
    await createEnvelope({ recipients }, { armored: true }).seal(EXPORT, 'export.yaml'),
    undefined,
  ],
  ['the import encrypts the bundle', EXPORT, recipients],
])('an import stores the rotation record from an export encrypted if %s', async (_name, bytes, encryptFor) => {
  using folder = aFolder();

  await importInto(folder.path, bytes, encryptFor);

  const store = await openEmbeddedStore({ directory: folder.path, credentials: { identity } });
  expect(await store.readDocument('keyrotation.yaml')).toBe(RECORD);
  expect(Buffer.from((await store.readBundle()).expose()).toString()).toBe(BUNDLE);
  expect(readFileSync(join(folder.path, 'keyrotation.yaml'), 'utf8')).not.toContain('pending-key');
});

it('an import never overwrites an existing rotation record', async () => {
  using folder = aFolder();
  const path = join(folder.path, 'keyrotation.yaml');
  writeFileSync(path, 'the only copy');

  await expect(importInto(folder.path, EXPORT)).rejects.toThrow(`${path} already exists`);

  expect(readFileSync(path, 'utf8')).toBe('the only copy');
});
