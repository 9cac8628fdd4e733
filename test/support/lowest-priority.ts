import { type ChildProcess, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';

const LOWEST = 19;

/**
 * Starts a program at the lowest CPU priority. It gets its own session, because Linux divides CPU time between sessions
 * before it considers priorities (`autogroup` in sched(7)). Standard input stays open while the caller lives, and the
 * caller can read standard output.
 */
export function startAtLowestPriority(command: readonly string[]): ChildProcess {
  const child = spawn('nice', ['-n', String(LOWEST), ...command], {
    detached: true,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  try {
    writeFileSync(`/proc/${child.pid}/autogroup`, String(LOWEST));
  } catch {
    // Without autogroup, the nice value is enough. If the child could not start, its `error` event reports that.
  }
  return child;
}
