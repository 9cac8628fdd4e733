import { existsSync } from 'node:fs';
import { lstat, readdir, readFile, rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { makeFolder, removeOwnIgnoreFile, shellQuote } from '../../pkg/files/index.ts';
import { createProcesses, isStoreName, type ProcessIdentity } from '../store/index.ts';
import { LabError } from './lab-error.ts';
import { CLUSTER_FILES, madeInDirectory, madeInFolder } from './made-files.ts';
import { writePrivate } from './private-file.ts';

/** The record that marks a directory as used by a lab, for other processes to read. */
export interface LabRecord {
  readonly process: ProcessIdentity;
  /** When the lab was started, in RFC 3339 format. */
  readonly startedAt: string;
  /** Whether the lab created the directory, and so removes it when it stops. */
  readonly madeDirectory: boolean;
}

/** Folder of a lab's own files in its directory. */
export function labFolder(directory: string): string {
  return join(directory, 'lab');
}

function recordPath(directory: string): string {
  return join(labFolder(directory), 'lab.json');
}

/** The file to which a lab's process writes its error if it crashes. */
export function crashPath(directory: string): string {
  return join(labFolder(directory), 'crash.txt');
}

/** Reads the `lab.json` of the lab in a directory, and checks whether the process that it names is alive. */
export async function readLabRecord(
  directory: string,
): Promise<{ readonly record: LabRecord; readonly isAlive: boolean } | undefined> {
  const record = await recordIn(directory).catch(() => undefined);
  if (record === undefined) return undefined;
  return { record, isAlive: createProcesses().liveness(record.process) !== 'dead' };
}

/** A link to another lab's folder, or a file of the user that has the same name, is no record. */
async function recordIn(directory: string): Promise<LabRecord | undefined> {
  if (!(await lstat(labFolder(directory))).isDirectory()) return undefined;
  const record = JSON.parse(await readFile(recordPath(directory), 'utf8')) as LabRecord;
  return typeof record.madeDirectory === 'boolean' && typeof record.process.pid === 'number' ? record : undefined;
}

/** The result of claiming a directory. */
export interface Claim {
  /** Whether leftover files were removed, because an earlier lab exited without cleaning up. */
  readonly cleaned: boolean;
}

/**
 * Claims a directory for this process's lab. The directory must contain no cluster files and no `lab`, except those of
 * a lab whose process is dead, which are removed. Errors: `refused` if a lab is running there; `directory` if it contains
 * such files.
 */
export async function claimDirectory(directory: string, now: number): Promise<Claim> {
  const found = await readLabRecord(directory);
  if (found?.isAlive === true) {
    throw new LabError(
      'refused',
      `a lab runs in ${directory} already (process ${found.record.process.pid} on ${found.record.process.host})`,
      `Inspect it with ichor lab status ${shellQuote(directory)}\nOr stop it with ichor lab down ${shellQuote(directory)}`,
    );
  }
  const isThere = existsSync(directory);
  if (found !== undefined) await removeFiles(directory);
  await refuseClusters(directory, isThere);
  await makeFolder(labFolder(directory));
  const record: LabRecord = {
    process: createProcesses().self(),
    startedAt: new Date(now).toISOString(),
    madeDirectory: found?.record.madeDirectory ?? !isThere,
  };
  await writePrivate(recordPath(directory), `${JSON.stringify(record, undefined, 2)}\n`);
  return { cleaned: found !== undefined };
}

async function refuseClusters(directory: string, isThere: boolean): Promise<void> {
  const names = isThere ? await readdir(directory) : [];
  const held = names.filter((name) => CLUSTER_FILES.test(name) || isStoreName(name));
  if (held.length === 0) return refuseFolder(directory);
  throw new LabError(
    'directory',
    `${directory} holds ${held.join(', ')} of a cluster that is not a lab; expected a new or an empty directory`,
    'A lab deletes its files when it stops. Choose another directory, and pass this one to --from to rehearse on it.',
  );
}

async function refuseFolder(directory: string): Promise<void> {
  if ((await lstat(labFolder(directory)).catch(() => undefined)) === undefined) return;
  throw new LabError(
    'directory',
    `${labFolder(directory)} already exists, and a lab needs that name for its own files`,
    'Choose a new or an empty directory.',
  );
}

/**
 * Removes the files of this process's lab, or of a lab whose process is dead. It also removes the directory if the lab
 * created it and it is now empty. Does nothing if there is no lab, or if another live process owns it.
 */
export async function releaseDirectory(directory: string): Promise<void> {
  const found = await readLabRecord(directory);
  if (found === undefined || (found.isAlive && !isOurs(found.record))) return;
  await removeFiles(directory);
  if (found.record.madeDirectory) await rmdir(directory).catch(() => undefined);
}

function isOurs({ process: other }: LabRecord): boolean {
  const self = createProcesses().self();
  return other.host === self.host && other.pid === self.pid && other.startedAt === self.startedAt;
}

async function removeFiles(directory: string): Promise<void> {
  const folder = labFolder(directory);
  for (const path of await madeInDirectory(directory, folder)) await rm(path, { recursive: true, force: true });
  // Until here, the next start finds `lab.json` and finishes an interrupted cleanup. It needs the configs for that.
  for (const path of [recordPath(directory), ...(await madeInFolder(folder))])
    await rm(path, { recursive: true, force: true });
  await rmdir(folder).catch(() => undefined);
  await removeOwnIgnoreFile(directory).catch(() => undefined);
}

/** How often a lab checks that its directory still exists. */
const LOOK_MS = 1_000;

/** Calls `gone` once when the lab's directory, or this process's `lab.json` in it, disappears. */
export function watchDirectory(directory: string, gone: () => void): () => void {
  let timer: NodeJS.Timeout | undefined;
  let isOver = false;
  async function look(): Promise<void> {
    const found = await readLabRecord(directory).catch(() => undefined);
    if (isOver) return;
    if (found === undefined || !isOurs(found.record)) gone();
    else plan();
  }
  function plan(): void {
    timer = setTimeout(() => void look(), LOOK_MS);
  }
  plan();
  return () => {
    isOver = true;
    clearTimeout(timer);
  };
}
