import {
  accessSync,
  constants,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type LockOwner, ownerNow, ownerRuns } from './lock.ts';

const PREFIX = 'ichor-tests-';
const OWNER = 'owner.json';

/** The path of a Unix socket has at most 103 bytes, and the tests need the rest for their own folders. */
const LONGEST_PARENT = 24;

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

/**
 * The user's temporary directory, or /tmp if that leaves too little room for the tests' Unix sockets, as on macOS.
 * `spare` is the number of bytes that the caller adds before it starts a test run there.
 */
export function temporaryParent(spare = 0, preferred: string = tmpdir()): string {
  // On macOS both are behind a symbolic link, and tests compare paths.
  const own = realpathSync(preferred);
  if (Buffer.byteLength(own) + spare <= LONGEST_PARENT) return own;
  try {
    accessSync('/tmp', constants.W_OK);
    return realpathSync('/tmp');
  } catch {
    return own;
  }
}
