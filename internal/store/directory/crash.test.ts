import { beforeAll, describe, expect, it } from 'vitest';
import {
  type BundleDocument,
  bundleFingerprint,
  createRotationRecord,
  exportFingerprint,
  openBundle,
  type RotationRecord,
} from '../../../pkg/bundle/index.ts';
import { aNewCa, bundleFixture } from '../../../test/builders/bundle.ts';
import {
  afterPowerLoss,
  copyDisk,
  createDisk,
  createMemoryFiles,
  type FileFault,
  type MemoryDisk,
  type MemoryFiles,
  ProcessDied,
} from '../../../test/builders/memory-files.ts';
import type { StoreError } from '../error.ts';
import { copyPath } from '../files/unexported-files.ts';
import { type EmbeddedStore, openEmbeddedStore } from './directory-store.ts';
import type { Processes } from './process-identity.ts';

const DIRECTORY = '/cluster';
const NOW_MS = Date.UTC(2026, 10, 29);

let original: BundleDocument;
let replaced: BundleDocument;
let replacedBytes: Uint8Array;
let record: RotationRecord;
const documents = new Map<string, Promise<BundleDocument>>();

beforeAll(async () => {
  original = await openBundle(bundleFixture('secrets-v1.14.txt'), { path: 'secrets.yaml' });
  record = createRotationRecord(original.bundle, { etcd: await aNewCa('etcd') }, { operation: 'uid-1' });
  replaced = original.replace(record.targets);
  replacedBytes = await replaced.write();
});

/** A caching `openBundle`. Opening a bundle takes milliseconds, and thousands are opened here. */
function openOnce(...[bytes, options]: Parameters<typeof openBundle>): Promise<BundleDocument> {
  const text = Buffer.from(bytes).toString('latin1');
  const known = documents.get(text) ?? openBundle(bytes, options);
  documents.set(text, known);
  return known;
}

/** Simulates a host on which only process `pid` is alive. */
function onlyProcess(pid: number): Processes {
  const self = { host: 'h', pid, bootId: 'b', pidNamespace: 'n', startedAt: String(pid) };
  return { self: () => self, liveness: (other) => (other.pid === pid ? 'alive' : 'dead') };
}

function newDisk(): MemoryDisk {
  const disk = createDisk(DIRECTORY);
  const bytes = bundleFixture('secrets-v1.14.txt');
  const inode = { bytes, durable: bytes, mode: 0o600 };
  disk.names.set(`${DIRECTORY}/secrets.yaml`, inode);
  disk.durableNames.set(`${DIRECTORY}/secrets.yaml`, inode);
  return disk;
}

async function openStore(files: MemoryFiles, pid: number): Promise<EmbeddedStore> {
  let counter = 0;
  return openEmbeddedStore({
    directory: DIRECTORY,
    files,
    processes: onlyProcess(pid),
    uid: 1000,
    open: openOnce,
    random: (length) => Buffer.from(`${pid}-${counter++}`.padEnd(length, '.')).subarray(0, length),
    clock: {
      now: () => NOW_MS,
      monotonic: () => NOW_MS,
      sleep: () => Promise.reject(new Error('nothing to wait for')),
    },
  });
}

/** The writes that the store has confirmed to its caller so far. */
interface Promised {
  record: boolean;
  replaced: boolean;
  removed: boolean;
  operation: boolean;
  audited: number;
}

/** Makes every store call of a rotation. It can be run again after an interruption at any point. */
async function rotate(store: EmbeddedStore, promised: Promised): Promise<void> {
  await store.acquireLock({ purpose: 'rotation' });
  let operation = await store.readOperation('rotate-1');
  if (operation === undefined && !promised.removed) {
    const spec = { type: 'CARotation', paused: false, restartWorkloads: 'Never', previousBundle: 'Remove' } as const;
    operation = await store.createOperation({ name: 'rotate-1', spec, finalizers: ['f'] });
  }
  promised.operation = true;
  const state = await store.readState();
  const isReplaced = exportFingerprint(state.bundle) === exportFingerprint(replaced.bundle);
  if (!isReplaced) {
    await store.writeRecord(record);
    promised.record = true;
    await store.appendAudit({
      time: 't',
      operation: 'uid-1',
      stage: 'Finalizing',
      effect: 'replaceBundle',
      phase: 'before',
      message: 'm',
    });
    promised.audited += 1;
    await store.replaceBundle(bundleFingerprint(original.bundle), record.targets);
  }
  promised.replaced = true;
  await store.removeRecord();
  promised.removed = true;
  await store.settlePrevious('Remove');
  if (operation !== undefined) await store.updateOperation(operation, { annotations: { done: 'yes' } });
  await store.releaseLock();
}

/** Asserts what must be true of the disk at any moment, given the writes that the store has confirmed. */
async function expectNothingLost(disk: MemoryDisk, promised: Promised, pid: number): Promise<void> {
  const store = await openStore(createMemoryFiles(disk), pid);
  const state = await store.readState();
  const found = exportFingerprint(state.bundle);
  const isNew = found === exportFingerprint(replaced.bundle);
  if (!isNew) expect(found).toBe(exportFingerprint(original.bundle));
  if (promised.replaced) expect(isNew).toBe(true);
  if (isNew) expect(await store.kept.copies()).toMatchObject([{ state: 'current' }]);
  if (promised.record && !isNew)
    expect(state.record?.targets.etcd?.key.equals(record.targets.etcd?.key ?? original.bundle.etcd.key)).toBe(true);
  // While the record exists, the bundle that it replaces must exist too.
  if (isNew && state.record !== undefined) {
    expect(state.previous && exportFingerprint(state.previous)).toBe(exportFingerprint(original.bundle));
  }
  if (promised.operation) expect(await store.readOperation('rotate-1')).toBeDefined();
  const audit = await store.readAudit();
  expect(audit.entries.length).toBeGreaterThanOrEqual(promised.audited);
  for (const inode of disk.names.values()) expect(inode.mode).toBe(0o600);
}

function expectFinished(disk: MemoryDisk): void {
  const files = [...disk.names.keys()].filter((path) => !path.startsWith(`${DIRECTORY}/lock/`)).sort();
  expect(files).toEqual([
    '/cluster/audit.jsonl',
    copyPath(DIRECTORY, replaced.bundle),
    '/cluster/operations/rotate-1.yaml',
    '/cluster/secrets.yaml',
  ]);
  expect([...disk.names.keys()].filter((path) => path.includes('.tmp'))).toEqual([]);
  expect(Buffer.from(disk.names.get('/cluster/secrets.yaml')?.bytes ?? []).equals(replacedBytes)).toBe(true);
}

async function attempt(
  disk: MemoryDisk,
  fault: FileFault,
  promised: Promised,
): Promise<{ files: MemoryFiles; error: unknown }> {
  const files = createMemoryFiles(disk, fault);
  let error: unknown;
  try {
    await rotate(await openStore(files, 100), promised);
  } catch (cause) {
    error = cause;
  }
  return { files, error };
}

const nothingPromised = (): Promised => ({
  record: false,
  replaced: false,
  removed: false,
  operation: false,
  audited: 0,
});

/** The numbered file system steps of a complete rotation. The lock's steps are left to the lock tests. */
async function stepsOfRotation(): Promise<{ step: number; what: string }[]> {
  const files = createMemoryFiles(newDisk());
  await rotate(await openStore(files, 100), nothingPromised());
  return files.steps.map((what, index) => ({ step: index + 1, what })).filter(({ what }) => !what.includes('/lock/'));
}

describe('a store during a rotation', () => {
  it('finishes the rotation and leaves no stray files if the process does not crash', async () => {
    const disk = newDisk();

    await rotate(await openStore(createMemoryFiles(disk), 100), nothingPromised());

    expectFinished(disk);
  });

  it('loses nothing and can finish the rotation after a crash or power loss at any step', async () => {
    const steps = await stepsOfRotation();
    for (const { step, what } of steps) {
      const promised = nothingPromised();
      const running = newDisk();
      const { error } = await attempt(running, { step, kind: 'die' }, promised);
      if (!(error instanceof ProcessDied)) throw new Error(`step ${step} (${what}) did not kill: ${error}`);

      const disks = [copyDisk(running), afterPowerLoss(running, 'names-lost'), afterPowerLoss(running, 'names-kept')];
      for (const disk of disks) {
        await expectNothingLost(copyDisk(disk), promised, 200);
        await rotate(await openStore(createMemoryFiles(disk), 200), { ...promised });
        expectFinished(disk);
      }
    }
    expect(steps.length).toBeGreaterThan(35);
  });
});

describe('a store whose file system fails', () => {
  it.each([
    ['once with ENOSPC', 'ENOSPC', false, ['disk-full']],
    ['once with EIO', 'EIO', false, ['io']],
    ['persistently with EROFS', 'EROFS', true, ['read-only']],
    ['persistently with ENOSPC', 'ENOSPC', true, ['disk-full']],
  ] as const)(
    'reports the error, loses nothing and recovers without a restart, whichever step fails (%s)',
    async (_what, kind, lasts, kinds) => {
      for (const { step } of await stepsOfRotation()) {
        const promised = nothingPromised();
        const disk = newDisk();
        const files = createMemoryFiles(disk, { step, kind, lasts });
        const store = await openStore(files, 100);
        const error = await rotate(store, promised).then(
          () => undefined,
          (cause: unknown) => cause,
        );

        // A failure to remove a temporary file is harmless, and causes no error.
        if (error !== undefined) expect(kinds).toContain((error as StoreError).kind);
        expect(files.fired).toBe(true);
        await expectNothingLost(copyDisk(disk), promised, 200);
        files.mend();
        await store.releaseLock();
        await rotate(store, promised);
        // The next process to take the lock removes what the failed write left behind.
        await rotate(await openStore(createMemoryFiles(disk), 300), promised);
        expectFinished(disk);
      }
    },
    120_000,
  );

  it('names the file and tells the user to free some space if the disk is full', async () => {
    const step = await stepMatching(/write half of \/cluster\/\.rotation\.yaml/);
    const { error } = await attempt(newDisk(), { step, kind: 'ENOSPC' }, nothingPromised());

    expect(error).toMatchObject({
      kind: 'disk-full',
      outcome: 'not-done',
      message:
        '/cluster/rotation.yaml: could not write it: the disk is full. Free some space and try again. Nothing was changed',
    });
  });

  it('reports that a write may not be durable if syncing the directory fails after the rename', async () => {
    const renamed = await stepMatching(/rename .* to \/cluster\/rotation\.yaml$/);
    const { error } = await attempt(newDisk(), { step: renamed + 1, kind: 'EIO' }, nothingPromised());

    expect(error).toMatchObject({
      kind: 'io',
      outcome: 'unknown',
      message:
        '/cluster/rotation.yaml: could not sync its directory: the file system returned EIO. It is not known whether the change is durable',
    });
  });
});

async function stepMatching(pattern: RegExp): Promise<number> {
  const found = (await stepsOfRotation()).find(({ what }) => pattern.test(what));
  if (found === undefined) throw new Error(`no step matches ${pattern}`);
  return found.step;
}
