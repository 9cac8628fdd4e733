import { mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sayOnStderr } from './clock-lines.ts';
import { type LockOwner, ownerNow, ownerRuns } from './lock.ts';

const PREFIX = 'ichor-tests-';
const OWNER = 'owner.json';

/** The temporary directory of one test run. */
export interface TemporaryDirectory {
  readonly path: string;
  /** Removes the directory, and returns the names of the entries that were still in it. */
  remove(): string[];
}

/**
 * Creates a directory in `parent` for all temporary files of this test run, because an interrupted test leaves files
 * that hold keys. Also removes the directories that killed runs left behind.
 */
export function makeTemporaryDirectory(parent: string): TemporaryDirectory {
  for (const name of readdirSync(parent)) {
    if (name.startsWith(PREFIX) && isAbandoned(join(parent, name))) {
      rmSync(join(parent, name), { recursive: true, force: true });
    }
  }
  const path = mkdtempSync(join(parent, PREFIX));
  writeFileSync(join(path, OWNER), JSON.stringify(ownerNow('running the tests')), { mode: 0o600 });
  return {
    path,
    remove() {
      const left = readdirSync(path).filter((name) => name !== OWNER);
      rmSync(path, { recursive: true, force: true });
      return left;
    },
  };
}

/** Whether the process that created the directory has exited. Returns false if that is unknown. */
function isAbandoned(path: string): boolean {
  try {
    return ownerRuns(JSON.parse(readFileSync(join(path, OWNER), 'utf8')) as LockOwner) === false;
  } catch {
    // The owning process is still creating the directory, or is removing it.
    return false;
  }
}

/** The global set-up of every test run. Vitest calls the returned function at the end of the run. */
export function setup(): () => void {
  // On macOS the temporary directory is behind a symbolic link, and tests compare paths.
  const directory = makeTemporaryDirectory(realpathSync(tmpdir()));
  // Worker processes inherit this variable.
  process.env.TMPDIR = directory.path;
  return () => {
    const left = directory.remove();
    if (left.length > 0) sayOnStderr(`tests left in the temporary directory, now removed: ${left.join(', ')}`);
  };
}
