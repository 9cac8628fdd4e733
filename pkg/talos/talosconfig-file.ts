import { randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { messageOf } from '../errors/index.ts';
import { readLimited, readProblem } from '../files/index.ts';
import { decodeText, YAML_LIMITS } from '../yaml/index.ts';
import { parseTalosconfig, type Talosconfig, TalosconfigError, writeTalosconfig } from './talosconfig.ts';

/**
 * Reads a talosconfig from a file.
 *
 * @throws {TalosconfigError} also when there is no such file
 */
export async function readTalosconfigFile(path: string): Promise<Talosconfig> {
  let text: string;
  try {
    text = decodeText(await readLimited(path, YAML_LIMITS.bytes));
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    throw new TalosconfigError(path, readProblem(error), isMissing ? 'missing' : 'other');
  }
  return parseTalosconfig(text, path);
}

/** Replaces the file atomically, with mode 0600. A crash leaves either the old or the new file. */
export async function writeTalosconfigFile(path: string, config: Talosconfig): Promise<void> {
  const draft = join(dirname(path), `.talosconfig-${randomBytes(6).toString('hex')}`);
  const file = await open(draft, constants.O_CREAT | constants.O_EXCL | constants.O_WRONLY, 0o600);
  try {
    await file.writeFile(writeTalosconfig(config));
    await file.sync();
  } finally {
    await file.close();
  }
  try {
    await rename(draft, path);
  } catch (error) {
    await rm(draft, { force: true });
    throw new TalosconfigError(path, `cannot be written: ${messageOf(error)}`);
  }
}
