import { readdirSync } from 'node:fs';

/** The sorted file names in a directory, with the hash suffix removed from each `.backup-HASH` name. */
export function namesWithBackups(directory: string): string[] {
  return readdirSync(directory)
    .map((name) => name.replace(/(?<=\.backup)-[0-9a-f]{12}$/, ''))
    .sort();
}
