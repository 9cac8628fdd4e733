import { readdirSync, readFileSync } from 'node:fs';

/**
 * Whether every thread of a process is stopped (state `T` in proc(5)). After SIGSTOP, threads stop one by one, and one
 * that still runs may answer a request. Returns false if the process no longer exists.
 */
export function isFrozen(pid: number): boolean {
  const threads = list(`/proc/${pid}/task`);
  return threads.length > 0 && threads.every((thread) => isStopped(`/proc/${pid}/task/${thread}/stat`));
}

/** Whether a thread is stopped. A thread that has exited since it was listed counts as stopped. */
function isStopped(path: string): boolean {
  try {
    const stat = readFileSync(path, 'utf8');
    return stat.slice(stat.lastIndexOf(')') + 2).startsWith('T');
  } catch {
    return true;
  }
}

function list(path: string): string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}
