import { readdirSync } from 'node:fs';

/** The sorted names in a directory, with the hash of each backup removed. */
export function namesWithBackups(directory: string): string[] {
  return readdirSync(directory)
    .map((name) => name.replace(/(?<=\.backup)-[0-9a-f]{12}$/, ''))
    .sort();
}
