import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { createEnvelope } from '../../../pkg/bundle/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { bundleFixture } from '../../../test/builders/bundle.ts';
import {
  afterPowerLoss,
  copyDisk,
  createDisk,
  createMemoryFiles,
  type MemoryDisk,
  ProcessDied,
} from '../../../test/builders/memory-files.ts';
import { aSopsUser, type SopsUser } from '../../../test/support/sops.ts';
import { openEmbeddedStore } from '../../store/directory/directory-store.ts';
import { ensureDirectory, replaceFile } from '../../store/files/atomic-file.ts';
import { readRetiredKeys } from '../../store/retired-keys.ts';
import { setAsideKeyNotes } from '../../store/set-aside.ts';
import { readUnusedFiles } from './unused-files.ts';

const [old, fresh] = [await aSopsUser(), await aSopsUser()];
const aside = (name: string, id = 0) => `documents/damaged-0000000${id}-${name}`;
const sealed = ({ recipient }: SopsUser, content: Uint8Array | object) =>
  createEnvelope({ recipients: [recipient] }, { armored: true }).seal(
    content instanceof Uint8Array ? content : Buffer.from(stringify(content)),
    '',
  );
const retired = (year: number) => ({
  keys: [
    {
      provider: 'secretbox',
      name: 'key2',
      secret: Buffer.alloc(32, year).toString('base64'),
      retiredAt: `${year}-01-01T00:00:00.000Z`,
      operation: `rotate-${year}`,
    },
  ],
});
const backupKeys = (...digits: string[]) => ({
  keys: digits.map((digit) => ({ key: digit.repeat(64), clusterIdSha256: digit.repeat(64) })),
});

/** A directory whose bundle is for the fresh key. The files that are set aside are for the old one. */
async function aDisk(documents: Record<string, object>): Promise<MemoryDisk> {
  const disk = createDisk('/c');
  const means = { files: createMemoryFiles(disk), uniqueName: () => 'a' };
  await ensureDirectory(means.files, '/c/documents');
  await replaceFile(means, '/c/secrets.yaml', await sealed(fresh, bundleFixture('secrets-v1.14.txt')));
  await replaceFile(means, '/c/bundle-exported', Buffer.from('2026-01-01T00:00:00.000Z\n'));
  for (const [name, content] of Object.entries(documents))
    await replaceFile(means, `/c/${name}`, await sealed(name.includes('damaged-') ? old : fresh, content));
  return disk;
}

function open(disk: MemoryDisk, users: SopsUser[], files = createMemoryFiles(disk)) {
  const self = { host: 'h', pid: 1, bootId: 'b', pidNamespace: 'n', startedAt: '1' };
  const processes = { self: () => self, liveness: () => 'dead' as const };
  const identity = Secret.of('age-identity', users.map(({ env }) => env.SOPS_AGE_KEY).join('\n'));
  return openEmbeddedStore({ directory: '/c', files, uid: 1000, processes, credentials: { identity } });
}

async function lock(disk: MemoryDisk, users = [old, fresh], files = createMemoryFiles(disk)): Promise<void> {
  await (await open(disk, users, files)).acquireLock({ purpose: 'a test' });
}

it('takes retired keys back beside the later ones, whichever step a kill or a power loss interrupts', async () => {
  const start = await aDisk({
    [aside('retired-keys.yaml')]: retired(2024),
    'documents/retired-keys.yaml': retired(2026),
  });
  const whole = createMemoryFiles(copyDisk(start));
  await lock(start, undefined, whole);
  const steps = whole.steps.flatMap((what, index) => (what.includes('/lock') ? [] : index + 1));
  expect(steps.length).toBeGreaterThan(3);

  for (const step of steps) {
    const killed = copyDisk(start);
    await expect(lock(killed, undefined, createMemoryFiles(killed, { step, kind: 'die' }))).rejects.toThrow(
      ProcessDied,
    );
    for (const disk of [afterPowerLoss(killed, 'names-lost'), killed]) {
      await lock(disk);
      const store = await open(disk, [fresh]);
      expect((await readRetiredKeys(store)).map(({ operation }) => operation)).toEqual(['rotate-2026', 'rotate-2024']);
      expect(await store.listDocuments()).toEqual(['retired-keys.yaml']);
      expect(disk.names.has('/c/bundle-exported')).toBe(false);
    }
  }
});

it('puts the earlier entries first, and brings back nothing that a later operation has replaced', async () => {
  const baseline = (operation: string) => ({ operation, items: [], unread: [] });
  const disk = await aDisk({
    [aside('retired-backup-keys.yaml')]: backupKeys('a'),
    'documents/retired-backup-keys.yaml': backupKeys('b'),
    [aside('confirmed-nodes.yaml')]: { uid: 'a', startedAt: '2024', nodes: [], excluded: ['w1'] },
    'documents/confirmed-nodes.yaml': { uid: 'b', startedAt: '2026', nodes: [] },
    [aside('access-baseline.yaml')]: baseline('a'),
    'documents/access-baseline.yaml': baseline('b'),
    [aside('partial-rotation.yaml')]: { bundle: 'of an earlier bundle', excludeNodes: ['w1'] },
  });

  await lock(disk);

  const store = await open(disk, [fresh]);
  const read = async (name: string) => [name, parse(await store.readDocument(name))];
  expect(Object.fromEntries(await Promise.all((await store.listDocuments()).map(read)))).toEqual({
    'retired-backup-keys.yaml': backupKeys('a', 'b'),
    'confirmed-nodes.yaml': { uid: 'b', startedAt: '2026', nodes: [], excluded: ['w1'] },
    'access-baseline.yaml': baseline('b'),
  });
});

it.each([0, 1])('takes the later of two copies back, if its name has the number %i', async (later) => {
  const names = [0, 1].map((id) => aside('access-baseline.yaml', id));
  const disk = await aDisk(Object.fromEntries(names.map((name) => [name, { operation: name, items: [], unread: [] }])));
  const files = createMemoryFiles(disk);
  const facts = async (path: string) => {
    const found = await files.facts(path);
    return found && { ...found, writtenAt: path.endsWith(names[later]) ? 2 : 1 };
  };

  await lock(disk, undefined, { ...files, facts });

  expect(await (await open(disk, [fresh])).readDocument('access-baseline.yaml')).toContain(names[later]);
});

it('leaves a damaged list and the record of a rotation, and advises keeping them', async () => {
  const names = [aside('retired-keys.yaml'), aside('keyrotation.yaml', 1)];
  const disk = await aDisk({ [names[0]]: { keys: 'cut' }, [names[1]]: retired(2024) });

  await lock(disk);

  const { findings, step } = await readUnusedFiles(await open(disk, [old, fresh]));
  expect(findings.map(({ message }) => message)).toEqual(names.map((name) => `${name} is a damaged or leftover file`));
  expect(step.description).toMatch(/^Move each such file to your backups/);
});

it('calls no file damaged that no key has opened', async () => {
  const name = aside('retired-keys.yaml');
  const disk = await aDisk({ [name]: retired(2024) });

  await lock(disk, [fresh]);

  const [without, withBoth] = [await open(disk, [fresh]), await open(disk, [old, fresh])];
  expect(await readUnusedFiles(without)).toMatchObject({
    findings: [{ message: expect.stringContaining(`none of your keys opens ${name}`) }],
    step: { description: expect.stringMatching(/^With both .* ichor config apply/) },
  });
  expect((await readUnusedFiles(withBoth)).step.description).toMatch(/^Run ichor config apply/);
  expect(await setAsideKeyNotes(without, 'export again')).toEqual([expect.stringContaining(name)]);
});
