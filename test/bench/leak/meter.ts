import { readFile } from 'node:fs/promises';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { folderOf } from '../../support/folder.ts';

/** Counts the calls, the TLS connections and the bytes inside them of one Node.js process. */
export interface Meter extends AsyncDisposable {
  /** The variables to start the process with. */
  readonly env: Record<string, string>;
  /** The counts, once the process has exited. Empty if it was killed. */
  read(): Promise<object>;
}

export async function openMeter(): Promise<Meter> {
  // Loading TypeScript would add to the memory of the measured process.
  const source = stripTypeScriptTypes(await readFile(join(import.meta.dirname, 'meter-preload.ts'), 'utf8'));
  const folder = await folderOf({ 'meter.mjs': source });
  return {
    env: { NODE_OPTIONS: `--import="${join(folder.path, 'meter.mjs')}"` },
    read: () => readFile(join(folder.path, 'cost.json'), 'utf8').then(JSON.parse, () => ({})),
    [Symbol.asyncDispose]: () => folder[Symbol.asyncDispose](),
  };
}
