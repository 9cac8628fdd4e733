import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'vitest';
import { ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import { createEnvelope } from '../../../pkg/bundle/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { bundleFixture } from '../../../test/builders/bundle.ts';
import { aClusterFolder, aFolder, runInProcess, type TestFolder } from '../../../test/builders/cli.ts';
import { anOperation } from '../../../test/builders/rotation.ts';
import { openEmbeddedStore } from '../../store/index.ts';

const RECIPIENT = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';

const PASSPHRASE = 'correct horse battery staple';
const PLAIN = bundleFixture('secrets-v1.14.txt');

const COMMANDS = [
  ['cluster', 'rotate-ca', '--yes'],
  ['cluster', 'rotate-ca', '--dry-run'],
  ['operation', 'delete', '--yes'],
];

/** A cluster directory with this bundle, in which a rotation has begun. */
async function aRotation(bundle: Uint8Array): Promise<TestFolder> {
  const folder = aFolder();
  writeFileSync(join(folder.path, 'secrets.yaml'), bundle, { mode: 0o600 });
  const store = await openEmbeddedStore({ directory: folder.path });
  const { spec } = anOperation({ stage: 'Pending', targets: ['talos'] });
  await store.createOperation({ name: 'rotate-1', spec, finalizers: [ROTATION_FINALIZER] });
  return folder;
}

/** Runs a command with `--recipient`. */
function forPeople(folder: TestFolder, command: readonly string[]) {
  return runInProcess([...command, '--recipient', RECIPIENT], {
    directory: folder.path,
    env: { ICHOR_PASSPHRASE: PASSPHRASE },
  });
}

describe('--recipient of a command that runs a rotation', () => {
  it.each(COMMANDS)('is refused for an unencrypted bundle: %s %s %s', async (...command) => {
    using folder = await aRotation(PLAIN);
    const operation = () => readFileSync(join(folder.path, 'operations', 'rotate-1.yaml'), 'utf8');
    const before = operation();

    const run = await forPeople(folder, command);

    assert.deepEqual(
      [run.code, run.stderr],
      [
        2,
        `error: ${folder.path}/secrets.yaml is plain; --recipient applies only to a bundle that is encrypted for age recipients\nOmit --recipient. To encrypt the bundle, replace it with the output of bundle-export --recipient while no rotation is in progress. Nothing was changed.\n`,
      ],
    );
    assert.equal(operation(), before);
  });

  it.each(COMMANDS)('is refused for a bundle encrypted with a passphrase: %s %s %s', async (...command) => {
    // Encrypt as age does, but with a lower scrypt work factor.
    const passphrase = Secret.of('passphrase', PASSPHRASE);
    const envelope = createEnvelope({ passphrase, scryptWorkFactor: 8 }, { armored: false });
    using folder = await aRotation(await envelope.seal(PLAIN, 'secrets.yaml'));

    const run = await forPeople(folder, command);

    assert.equal(run.code, 2, run.stderr);
    assert.match(run.stderr, /secrets\.yaml is encrypted with a passphrase; --recipient applies only /);
  });

  it('is accepted once an unencrypted secrets.yaml is replaced with an encrypted export', async () => {
    using folder = aClusterFolder();
    const [mine = ''] = /age1\w+/.exec(String(bundleFixture('identity.txt'))) ?? [];
    writeFileSync(join(folder.path, 'identity.txt'), bundleFixture('identity.txt'));
    const options = { directory: folder.path };
    const known = ['--identity', 'identity.txt', '--recipient', mine];

    const exported = await runInProcess(
      ['cluster', 'bundle-export', '--recipient', mine, '--to', 'sealed.age'],
      options,
    );
    writeFileSync(join(folder.path, 'secrets.yaml'), readFileSync(join(folder.path, 'sealed.age')));
    // The command fails only because there is no operation, so it opened the bundle and accepted the recipient.
    const run = await runInProcess(['operation', 'delete', '--yes', ...known], options);

    assert.equal(exported.code, 0, exported.stderr);
    assert.equal(run.code, 9, run.stderr);
  });
});
