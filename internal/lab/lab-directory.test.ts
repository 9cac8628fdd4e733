import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, it } from 'vitest';
import { aFolder } from '../../test/builders/cli.ts';
import {
  claimDirectory,
  isReleased,
  type LabRecord,
  readLabRecord,
  releaseDirectory,
  watchDirectory,
} from './lab-directory.ts';

const NOW = Date.UTC(2026, 10, 5, 12);

/** Rewrites `lab.json` so that the lab appears to belong to the process with this PID. */
function giveTo(directory: string, pid: number): void {
  const path = join(directory, 'lab', 'lab.json');
  const record = JSON.parse(readFileSync(path, 'utf8')) as { process: { pid: number; startedAt: string } };
  record.process.pid = pid;
  record.process.startedAt = startOf(pid);
  writeFileSync(path, JSON.stringify(record));
}

/** The start time of a process: field 22 of /proc/PID/stat, or an empty string if that file does not exist. */
function startOf(pid: number): string {
  const path = `/proc/${pid}/stat`;
  if (!existsSync(path)) return '';
  const text = readFileSync(path, 'utf8');
  return text.slice(text.lastIndexOf(')') + 2).split(' ')[19] ?? '';
}

/** Assigns the lab to a PID that cannot exist: PIDs are below 4,194,304 on Linux, and at most 99,998 on macOS. */
function killOwner(directory: string): void {
  giveTo(directory, 4_999_999);
}

describe('claiming a directory for a new lab', () => {
  it('creates a missing directory with lab.json in mode 0600, and releasing the directory deletes it', async () => {
    using folder = aFolder();
    const directory = join(folder.path, 'new');

    await claimDirectory(directory, NOW);
    const mode = statSync(join(directory, 'lab', 'lab.json')).mode & 0o777;
    await releaseDirectory(directory);

    assert.equal(mode, 0o600);
    assert.equal(existsSync(directory), false);
  });

  it('refuses a directory with a cluster in it, and changes nothing', async () => {
    using folder = aFolder();
    writeFileSync(join(folder.path, 'secrets.yaml'), 'precious');

    await assert.rejects(claimDirectory(folder.path, NOW), {
      kind: 'directory',
      message: `${folder.path} holds secrets.yaml of a cluster that is not a lab; expected a new or an empty directory`,
    });

    assert.deepEqual(readdirSync(folder.path), ['secrets.yaml']);
  });

  it('refuses a directory in which a lab runs', async () => {
    using folder = aFolder();
    await claimDirectory(folder.path, NOW);

    await assert.rejects(claimDirectory(folder.path, NOW), { kind: 'refused' });
  });

  it('deletes the files left by a lab whose process died, and keeps unrelated files', async () => {
    using folder = aFolder();
    await claimDirectory(folder.path, NOW);
    for (const name of ['secrets.yaml', 'kubeconfig', 'talosconfig.old', 'audit.jsonl', 'notes.txt'])
      writeFileSync(join(folder.path, name), 'x');
    mkdirSync(join(folder.path, 'operations'));
    killOwner(folder.path);

    const { cleaned } = await claimDirectory(folder.path, NOW);

    assert.equal(cleaned, true);
    assert.deepEqual(readdirSync(folder.path).sort(), ['lab', 'notes.txt']);
    assert.equal((await readLabRecord(folder.path))?.record.process.pid, process.pid);
  });
});

describe('cleaning up the directory of a lab', () => {
  it('keeps unrelated files in a directory that the lab created', async () => {
    using folder = aFolder();
    const directory = join(folder.path, 'new');
    await claimDirectory(directory, NOW);
    writeFileSync(join(directory, 'notes.txt'), 'x');

    await releaseDirectory(directory);

    assert.deepEqual(readdirSync(directory), ['notes.txt']);
  });

  it('leaves the files of a lab that another process runs', async () => {
    using folder = aFolder();
    await claimDirectory(folder.path, NOW);
    // Make the parent process the lab's owner, because it stays alive for the whole test.
    giveTo(folder.path, process.ppid);

    await releaseDirectory(folder.path);

    assert.deepEqual(readdirSync(folder.path), ['lab']);
  });

  it('changes nothing in a directory that has no lab', async () => {
    using folder = aFolder();
    writeFileSync(join(folder.path, 'secrets.yaml'), 'precious');

    await releaseDirectory(folder.path);

    assert.deepEqual(readdirSync(folder.path), ['secrets.yaml']);
  });
});

describe('isReleased, which tells whether all files of a lab are gone from its directory', () => {
  const made = (madeDirectory: boolean): LabRecord => ({
    process: { pid: 1, host: 'here', startedAt: '', bootId: '', pidNamespace: '' },
    ...{ startedAt: '', madeDirectory },
  });

  it.each([
    ['is false while the lab record exists', ['lab/lab.json'], true, false],
    ['is false while the empty lab folder exists', ['lab/'], true, false],
    ['is false for an empty directory that the lab created', [], true, false],
    ['is true for an empty directory that existed before the lab', [], false, true],
    ['is true if a directory that the lab created has only an unrelated file', ['notes.txt'], true, true],
  ] as const)('%s', async (_what, files, madeDirectory, expected) => {
    using folder = aFolder();
    for (const file of files) {
      mkdirSync(join(folder.path, dirname(file.replace(/\/$/, '/x'))), { recursive: true });
      if (!file.endsWith('/')) writeFileSync(join(folder.path, file), '');
    }

    assert.equal(await isReleased(folder.path, made(madeDirectory)), expected);
  });

  it('is true if the directory no longer exists', async () => {
    using folder = aFolder();

    assert.equal(await isReleased(join(folder.path, 'gone'), made(true)), true);
  });
});

describe('watching the directory of a lab', () => {
  it('calls back when the directory is deleted', async () => {
    using folder = aFolder();
    const directory = join(folder.path, 'new');
    await claimDirectory(directory, NOW);

    const gone = new Promise<void>((resolve) => watchDirectory(directory, resolve));
    rmSync(directory, { recursive: true });

    await gone;
  });
});
