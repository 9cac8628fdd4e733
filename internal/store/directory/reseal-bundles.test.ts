import { expect, it } from 'vitest';
import { createEnvelope, decryptFile } from '../../../pkg/bundle/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { bundleFixture } from '../../../test/builders/bundle.ts';
import {
  afterPowerLoss,
  copyDisk,
  createDisk,
  createMemoryFiles,
  type MemoryDisk,
  type MemoryFiles,
  ProcessDied,
} from '../../../test/builders/memory-files.ts';
import { aSopsUser, type SopsUser } from '../../../test/support/sops.ts';
import { ensureDirectory, replaceFile } from '../files/atomic-file.ts';
import { openEmbeddedStore } from './directory-store.ts';

const [old, fresh] = [await aSopsUser(), await aSopsUser()];
const plain = bundleFixture('secrets-v1.14.txt');
const REPLACED = [
  '/c/secrets.previous-0123456789ab.yaml',
  '/c/archive/secrets-0123456789ab.yaml.age',
  '/c/archive/secrets-revoked-ba9876543210.yaml.age',
];

const sealed = ({ recipient }: SopsUser) =>
  createEnvelope({ recipients: [recipient] }, { armored: true }).seal(plain, '');
const identityOf = (users: SopsUser[]) =>
  Secret.of('age-identity', users.map(({ env }) => env.SOPS_AGE_KEY).join('\n'));

async function aDisk(bundle: Uint8Array): Promise<MemoryDisk> {
  const disk = createDisk('/c');
  const means = { files: createMemoryFiles(disk), uniqueName: () => 'a' };
  await ensureDirectory(means.files, '/c/archive');
  await replaceFile(means, '/c/secrets.yaml', bundle);
  for (const path of REPLACED) await replaceFile(means, path, await sealed(old));
  return disk;
}

async function lock(files: MemoryFiles, users = [old, fresh]): Promise<readonly string[]> {
  const self = { host: 'h', pid: 1, bootId: 'b', pidNamespace: 'n', startedAt: '1' };
  const processes = { self: () => self, liveness: () => 'dead' as const };
  const credentials = { identity: identityOf(users) };
  const store = await openEmbeddedStore({ directory: '/c', files, uid: 1000, processes, credentials });
  await store.acquireLock({ purpose: 'a test' });
  return store.resealWarnings;
}

async function openedBy(disk: MemoryDisk, user: SopsUser): Promise<string[]> {
  const found = REPLACED.map(async (path) => {
    const bytes = await decryptFile(disk.names.get(path).bytes, { path, identity: identityOf([user]) }).catch(() => '');
    return Buffer.from(bytes).equals(plain) ? [path] : [];
  });
  return (await Promise.all(found)).flat();
}

it('takes the replaced bundles to a new key, whichever step a kill or a power loss interrupts', async () => {
  const start = await aDisk(await sealed(fresh));
  const whole = createMemoryFiles(copyDisk(start));
  await lock(whole);
  const steps = whole.steps.flatMap((what, index) => (what.includes('/lock') ? [] : index + 1));
  expect(steps.length).toBeGreaterThanOrEqual(3 * REPLACED.length);

  for (const step of steps) {
    const killed = copyDisk(start);
    await expect(lock(createMemoryFiles(killed, { step, kind: 'die' }))).rejects.toThrow(ProcessDied);
    for (const disk of [afterPowerLoss(killed, 'names-lost'), afterPowerLoss(killed, 'names-kept'), killed]) {
      expect(await lock(createMemoryFiles(disk))).toEqual([]);
      expect([await openedBy(disk, fresh), await openedBy(disk, old)]).toEqual([REPLACED, []]);
      expect([...disk.names.keys()].filter((path) => path.endsWith('.tmp'))).toEqual([]);
    }
  }
});

it('keeps the files that it cannot open, and warns of each', async () => {
  const disk = await aDisk(await sealed(fresh));

  expect(await lock(createMemoryFiles(disk), [fresh])).toEqual(REPLACED.map((path) => expect.stringContaining(path)));
  expect(await openedBy(disk, old)).toEqual(REPLACED);
});

it('decrypts no archive when the bundle becomes plain', async () => {
  const disk = await aDisk(plain);

  expect(await lock(createMemoryFiles(disk))).toEqual([]);
  expect([await openedBy(disk, fresh), await openedBy(disk, old)]).toEqual([[], REPLACED]);
});
