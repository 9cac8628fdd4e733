import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { HAS_PROC } from '../support/host.ts';
import { temporaryParent } from '../support/temporary-directory.ts';
import type { Outcome } from './results.ts';

/** The unit that is run and recorded: a test file, a part of the matrix, or one random search. */
export interface Step {
  /** Its key in the results. It has no spaces. */
  readonly name: string;
  readonly command: readonly [string, ...string[]];
  readonly limitMs: number;
}

/** Runs a step until it ends, reaches its limit or `signal` aborts. Then kills what it started and removes its files. */
export async function runStep({ command, limitMs }: Step, signal: AbortSignal): Promise<Outcome> {
  // The name is short, because the path of a Unix socket below it is limited to about 100 bytes.
  const directory = mkdtempSync(join(temporaryParent('/step-XXXXXX'.length), 'step-'));
  const child = spawn(command[0], command.slice(1), {
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit'],
    env: { ...process.env, TMPDIR: directory },
  });
  const killGroup = (): void => {
    if (child.pid !== undefined) kill(-child.pid);
  };
  let isLate = false;
  const timer = setTimeout(() => {
    isLate = true;
    killGroup();
  }, limitMs);
  signal.addEventListener('abort', killGroup);
  try {
    const [code] = await once(child, 'exit');
    if (isLate) return 'timeout';
    return code === 0 ? 'passed' : 'failed';
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', killGroup);
    killGroup();
    await killUsersOf(directory);
    rmSync(directory, { recursive: true, force: true });
  }
}

/**
 * A lab leaves its process group and outlives its parent, but it inherits a TMPDIR or a HOME in the step's directory.
 * This waits for the processes to end, because a Talos cluster is only removed once its owner is gone.
 */
async function killUsersOf(directory: string): Promise<void> {
  if (!HAS_PROC) return;
  for (let round = 0; round < 600; round += 1) {
    const users = readdirSync('/proc').filter((pid) => /^\d+$/.test(pid) && uses(pid, directory));
    if (users.length === 0) return;
    for (const pid of users) kill(Number(pid));
    await sleep(100);
  }
  throw new Error(`cannot stop the processes that use ${directory}`);
}

function uses(pid: string, directory: string): boolean {
  try {
    const read = (file: string): string[] => readFileSync(`/proc/${pid}/${file}`, 'utf8').split('\0');
    const hasIt = (variable: string): boolean =>
      read('environ').some((each) => each.startsWith(`${variable}=${directory}`));
    return hasIt('TMPDIR') || hasIt('HOME');
  } catch {
    // The process has ended, or belongs to another user.
    return false;
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // It has already ended.
  }
}
