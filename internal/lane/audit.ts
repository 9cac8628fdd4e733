import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../pkg/clock/index.ts';

/**
 * One line of `audit.jsonl` (docs/reference/cluster-folder.md). Ichor writes one before and one after an action, such
 * as a reboot.
 */
export interface AuditLine {
  readonly operation: string;
  readonly stage: string;
  readonly effect: string;
  readonly machine?: string;
  readonly phase: 'before' | 'after';
  readonly outcome?: string;
}

/** Reads the audit log of a cluster directory. Returns nothing if there is none, and skips a partly written line. */
export async function readAudit(directory: string): Promise<readonly AuditLine[]> {
  let text: string;
  try {
    text = await readFile(join(directory, 'audit.jsonl'), 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
  return text.split('\n').flatMap((line) => {
    try {
      return [JSON.parse(line) as AuditLine];
    } catch {
      return [];
    }
  });
}

/** The options for waiting for an audit log entry. */
export interface AuditWait {
  readonly audit: () => Promise<readonly AuditLine[]>;
  readonly clock: Clock;
  /** The number of earlier entries to skip. */
  readonly seen: number;
  readonly fits: (line: AuditLine) => boolean;
  /** Whether the process that writes the log has exited, which ends the wait. */
  readonly over: () => boolean;
}

/** How often the audit log is polled: often enough to kill ichor after it logs an action but before the action ends. */
const LOOK_MS = 10;

/** Waits for the first matching entry. Returns `undefined` if the process exits without writing one. */
export async function untilAudit({ audit, clock, seen, fits, over }: AuditWait): Promise<AuditLine | undefined> {
  for (;;) {
    const wasOver = over();
    const found = (await audit()).slice(seen).find(fits);
    if (found !== undefined || wasOver) return found;
    await clock.sleep(LOOK_MS);
  }
}
