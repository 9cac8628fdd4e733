import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { sayOnStderr } from './clock-lines.ts';
import { makeTemporaryDirectory, temporaryParent } from './temporary-directory.ts';
import { hideUserSettings } from './user-settings.ts';

const HOME = 'home';
const COMPILED = 'compile-cache';

/** Prepares the environment that every worker inherits. Vitest calls the returned function at the end of the run. */
export function setup(): () => void {
  const directory = makeTemporaryDirectory(temporaryParent());
  process.env.TMPDIR = directory.path;
  // The tests start Ichor hundreds of times, and compiling it takes about half of each start.
  process.env.NODE_COMPILE_CACHE = join(directory.path, COMPILED);
  mkdirSync(join(directory.path, HOME));
  hideUserSettings(process.env, join(directory.path, HOME));
  return () => {
    const left = directory.remove().filter((name) => name !== HOME && name !== COMPILED);
    if (left.length > 0) sayOnStderr(`tests left in the temporary directory, now removed: ${left.join(', ')}`);
  };
}
