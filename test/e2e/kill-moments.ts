import { readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AuditEntry } from '../../internal/engine/index.ts';
import { type IchorProcess, readAudit, startIchor, untilAudit } from './ichor-process.ts';

/** A point in a rotation that is visible from outside: an audit entry, or the presence of a file in the directory. */
export type Moment =
  { readonly entry: Partial<Pick<AuditEntry, 'effect' | 'phase' | 'stage' | 'machine'>> } | { readonly file: RegExp };

/** Describes a point in the rotation, for use in messages. */
export function momentText(moment: Moment): string {
  if ('file' in moment) return `${moment.file.source} stands`;
  const { stage, effect, machine, phase } = moment.entry;
  return [stage, effect ?? 'anything', machine, phase].filter((part) => part !== undefined).join(' ');
}

/**
 * Starts `ichor`, and sends SIGKILL as soon as the rotation reaches the given point. If `ichor` exits first, throws
 * with the end of its output.
 */
export async function runUntilKilled(directory: string, args: readonly string[], moment: Moment): Promise<void> {
  const seen = readAudit(directory).length;
  const ichor = startIchor(args, { home: directory });
  const came = 'file' in moment ? await untilFile(directory, ichor, moment.file) : await untilEntry(seen);
  ichor.kill9();
  const code = await ichor.ended;
  if (!came) {
    throw new Error(`ichor ended with ${code} before ${momentText(moment)}:\n${ichor.output().slice(-2_000)}`);
  }

  async function untilEntry(after: number): Promise<boolean> {
    if (!('entry' in moment)) return false;
    return (await untilAudit(directory, ichor, after, (entry) => fits(entry, moment.entry))) !== undefined;
  }
}

/** Whether an audit entry has all the wanted field values. */
export function fits(entry: AuditEntry, wanted: Partial<AuditEntry>): boolean {
  return Object.entries(wanted).every(([key, value]) => entry[key as keyof AuditEntry] === value);
}

async function untilFile(directory: string, ichor: IchorProcess, name: RegExp): Promise<boolean> {
  let over = false;
  const end = () => {
    over = true;
  };
  void ichor.ended.then(end, end);
  for (;;) {
    const ended = over;
    if (readdirSync(directory).some((each) => name.test(each))) return true;
    if (ended) return false;
    await sleep(2);
  }
}
