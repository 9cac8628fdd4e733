import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, it } from 'vitest';
import { secretFingerprints } from '../../pkg/bundle/index.ts';
import { aFolder } from '../../test/builders/cli.ts';
import { writeConfiguration } from '../simulator/index.ts';
import { newBundle } from './blueprint.ts';
import { claimDirectory, readLabRecord, releaseDirectory, watchDirectory } from './lab-directory.ts';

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

function writeAll(directory: string, files: Record<string, string | Uint8Array>): void {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), content);
  }
}

const listed = (directory: string) => readdirSync(directory, { recursive: true }).sort();
const [own, other] = [await newBundle(NOW), await newBundle(NOW)];
const configOf = ({ bundle }, address: string) =>
  writeConfiguration({
    ...{ role: 'controlplane', shape: 'typed', bundle, hostname: 'cp1' },
    endpoint: `https://${address}:6443`,
  });
const LAB_FILES = {
  'secrets.yaml': await own.write(),
  talosconfig: 'endpoints: [127.77.1.11]',
  'lab/cp1.yaml': configOf(own, '127.77.1.10'),
};

/** Leaves the files of a lab that was killed, and then writes `later`. */
async function aDeadLab(directory: string, later: Parameters<typeof writeAll>[1]): Promise<void> {
  await claimDirectory(directory, NOW);
  killOwner(directory);
  writeAll(directory, { ...LAB_FILES, ...later });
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

  it.each([
    [{ 'lab/secrets.yaml': 'precious' }],
    [{ lab: 'a file' }],
    [{ 'lab/lab.json': '{"process": {"pid": 4999999}}', 'secrets.yaml': 'precious' }],
    [{ 'lab/lab.json': 'notes' }],
  ])("refuses and never cleans a directory with the user's %j", async (files) => {
    using folder = aFolder();
    writeAll(folder.path, files);
    const before = listed(folder.path);

    await assert.rejects(claimDirectory(folder.path, NOW), { kind: 'directory' });
    await releaseDirectory(folder.path);

    assert.deepEqual(listed(folder.path), before);
  });

  it("does not take a link to another lab's folder for its own", async () => {
    using folder = aFolder();
    await aDeadLab(join(folder.path, 'old'), {});
    symlinkSync(join(folder.path, 'old', 'lab'), join(folder.path, 'lab'));

    await assert.rejects(claimDirectory(folder.path, NOW), { message: /lab already exists/ });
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

  it("keeps the user's files in the lab's folder, even a cluster directory", async () => {
    using folder = aFolder();
    const kept = {
      'lab/controlplane.yaml': configOf(other, '192.0.2.10'),
      'lab/documents/retired-keys.yaml': 'precious',
      'lab/secrets.yaml': await other.write(),
      'lab/talosconfig': 'precious',
    };
    await aDeadLab(folder.path, { ...kept, 'lab/join.yaml': LAB_FILES['lab/cp1.yaml'], 'lab/crash.txt': '' });

    await releaseDirectory(folder.path);

    assert.deepEqual(listed(folder.path), ['lab', 'lab/documents', ...Object.keys(kept)].sort());
  });

  it.each([
    ['bundle', async () => ({ 'secrets.yaml': await other.write() })],
    ['talosconfig', async () => ({ 'secrets.yaml': 'encrypted', talosconfig: 'endpoints: [192.0.2.11]' })],
  ])("keeps the cluster files once another cluster's %s is there", async (_, later) => {
    using folder = aFolder();
    await aDeadLab(folder.path, await later());

    await assert.rejects(claimDirectory(folder.path, NOW), { message: /of a cluster that is not a lab/ });

    assert.deepEqual(listed(folder.path), ['secrets.yaml', 'talosconfig']);
  });

  it('deletes a bundle that a rotation wrote', async () => {
    using folder = aFolder();
    const [from, to] = [own, other].map(({ bundle }) => secretFingerprints(bundle).talos);
    const changes = [
      { target: 'talos', from, to, outcome: 'completed', startedAt: '2026-11-05T12:00:00Z', operation: 'a' },
    ];
    await aDeadLab(folder.path, {
      'secrets.yaml': await other.write(),
      'documents/cluster-history.yaml': JSON.stringify({ changes }),
    });

    await releaseDirectory(folder.path);

    assert.deepEqual(listed(folder.path), []);
  });

  it("deletes a rehearsal's bundle that it cannot read", async () => {
    using folder = aFolder();
    await aDeadLab(folder.path, { 'secrets.yaml': 'encrypted' });

    await releaseDirectory(folder.path);

    assert.deepEqual(listed(folder.path), []);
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
