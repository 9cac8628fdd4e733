import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { cacheDirectory } from './artefact.ts';

/** Puts the programs that `.ci/install` installed on the PATH of this process and its children. */
export function addInstalledPrograms(): void {
  process.env.PATH = [join(cacheDirectory(), 'programs', 'bin'), process.env.PATH].join(delimiter);
}

/** The absolute path of a program on the PATH. */
export function findProgram(name: string): string | undefined {
  return (process.env.PATH ?? '')
    .split(delimiter)
    .map((folder) => join(folder, name))
    .find((path) => existsSync(path));
}
