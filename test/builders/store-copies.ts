import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { aFolder } from './cli.ts';

function anEmptyFolder(): string {
  const folder = aFolder();
  onTestFinished(() => folder[Symbol.dispose]());
  return folder.path;
}

/** Copies a whole cluster directory, without its lock. */
export function aCopyOf(directory: string): string {
  const path = anEmptyFolder();
  cpSync(directory, path, { recursive: true, filter: (source) => source !== join(directory, 'lock') });
  return path;
}

/** Copies the files of a cluster directory that git tracks, and its talosconfig. */
export function pull(directory: string, into: string = anEmptyFolder()): string {
  for (const name of ['secrets.yaml', 'operations', 'audit.jsonl', 'talosconfig'])
    if (existsSync(join(directory, name))) cpSync(join(directory, name), join(into, name), { recursive: true });
  return into;
}
