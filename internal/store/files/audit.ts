import { dirname } from 'node:path';
import { z } from 'zod';
import { fromFileSystem } from '../error.ts';
import type { AuditEntry } from '../store.ts';
import type { StoreFileSystem } from './file-system.ts';

const Entry = z.looseObject({
  time: z.string(),
  operation: z.string(),
  stage: z.string(),
  effect: z.string(),
  machine: z.string().optional(),
  machines: z.array(z.string()).optional(),
  phase: z.enum(['before', 'after']),
  outcome: z.enum(['ok', 'refused', 'unknown']).optional(),
  message: z.string(),
});

/**
 * Appends one line to the audit trail, durably. A line that a crash truncated is terminated first, so it cannot corrupt
 * the new one.
 */
export async function appendAuditEntry(files: StoreFileSystem, path: string, entry: AuditEntry): Promise<void> {
  try {
    const before = await files.read(path);
    const isTorn = before !== undefined && before.length > 0 && before.at(-1) !== 0x0a;
    await files.append(path, Buffer.from(`${isTorn ? '\n' : ''}${JSON.stringify(entry)}\n`));
    // A new file is durable only once its directory is synced.
    if (before === undefined) await files.syncDirectory(dirname(path));
  } catch (cause) {
    // Part of the line may have been written.
    throw fromFileSystem(cause, path, { doing: 'write the audit trail', outcome: 'unknown' });
  }
}

/**
 * Parses the audit trail, oldest first. Invalid lines are counted instead of causing an error, because a crash may
 * truncate one.
 */
export function parseAudit(bytes: Uint8Array | undefined): { entries: AuditEntry[]; torn: number } {
  const entries: AuditEntry[] = [];
  let torn = 0;
  for (const line of Buffer.from(bytes ?? [])
    .toString('utf8')
    .split('\n')) {
    if (line === '') continue;
    const parsed = Entry.safeParse(parseJson(line));
    if (parsed.success) entries.push(parsed.data as AuditEntry);
    else torn += 1;
  }
  return { entries, torn };
}

function parseJson(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}
