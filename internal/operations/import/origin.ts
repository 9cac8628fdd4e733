import { join } from 'node:path';
import { z } from 'zod';
import { SOURCE_KINDS } from '../../../pkg/bundle/index.ts';
import { ORIGIN_NAME } from '../../store/index.ts';
import { readPrivateFile, writePrivateFile } from '../handoff/private-file.ts';

/** Where a bundle was imported from. That copy is out of date after a rotation. */
export const Origin = z.object({
  kind: z.enum(SOURCE_KINDS),
  /** Absent for standard input. */
  path: z.string().optional(),
  resource: z.string().optional(),
});

/** Where a bundle was imported from. */
export type Origin = z.infer<typeof Origin>;

/** Records the origin in a cluster directory. */
export function writeOrigin(directory: string, origin: Origin): Promise<void> {
  return writePrivateFile(join(directory, ORIGIN_NAME), `${JSON.stringify(origin, undefined, 2)}\n`);
}

/** The recorded origin. It is only used for advice, so a missing or damaged file is not an error. */
export async function readOrigin(directory: string): Promise<Origin | undefined> {
  try {
    return Origin.parse(JSON.parse((await readPrivateFile(join(directory, ORIGIN_NAME)))?.trim() ?? ''));
  } catch {
    return undefined;
  }
}
