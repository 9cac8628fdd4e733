import { readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';

/** Identifies a process uniquely, even after its PID has been reused. */
export interface ProcessIdentity {
  readonly host: string;
  readonly pid: number;
  /** Changes with every boot of the host. Empty if the system does not report it. */
  readonly bootId: string;
  /** The PID namespace, which differs between containers on one host. Empty if the system does not report it. */
  readonly pidNamespace: string;
  /** The process's start time in ticks since boot. Empty if the system does not report it. */
  readonly startedAt: string;
}

/** Whether another process is still running. */
export type Liveness = 'alive' | 'dead' | 'unknown';

/** The processes of this host, as far as a lock needs to know them. */
export interface Processes {
  self(): ProcessIdentity;
  /** `dead` guarantees that the process can no longer write. If that is not certain, the result is `unknown`. */
  liveness(other: ProcessIdentity): Liveness;
  /** Whether the process is known to be alive, and stopped by a signal. */
  isSuspended(other: ProcessIdentity): boolean;
}

/** Inspects the processes of this host. `proc` is the path of Linux's procfs, which other systems lack. */
export function createProcesses(proc = '/proc'): Processes {
  return {
    self: () => ({
      host: hostname(),
      pid: process.pid,
      bootId: readOr('', () => readFileSync(`${proc}/sys/kernel/random/boot_id`, 'utf8').trim()),
      pidNamespace: readOr('', () => readlinkSync(`${proc}/self/ns/pid`)),
      startedAt: statOf(proc, process.pid).startedAt,
    }),
    liveness(other) {
      const self = this.self();
      if (other.host !== self.host) return 'unknown';
      const areBootsKnown = other.bootId !== '' && self.bootId !== '';
      // The process ran in an earlier boot of this host, so it is dead.
      if (areBootsKnown && other.bootId !== self.bootId) return 'dead';
      if (other.pidNamespace !== self.pidNamespace) return 'unknown';
      if (!exists(other.pid)) return 'dead';
      // The PID is in use. PIDs restart at every boot, so only the boot ID and the start time together identify the
      // process.
      const { startedAt, hasExited } = statOf(proc, other.pid);
      if (!areBootsKnown || startedAt === '' || other.startedAt === '') return 'unknown';
      return startedAt === other.startedAt && !hasExited ? 'alive' : 'dead';
    },
    isSuspended(other) {
      return this.liveness(other) === 'alive' && statOf(proc, other.pid).isStopped;
    },
  };
}

/** Reads /proc/PID/stat. Fields are counted after the process name in parentheses, which may contain any character. */
function statOf(
  proc: string,
  pid: number,
): { readonly startedAt: string; readonly hasExited: boolean; readonly isStopped: boolean } {
  const text = readOr('', () => readFileSync(`${proc}/${pid}/stat`, 'utf8'));
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [state, threads, startedAt = ''] = [3, 20, 22].map((field) => fields[field - 3]);
  // A zombie keeps its PID until it is reaped, which the first process of a container may never do. The state is that
  // of the main thread, and any other thread could still be writing.
  return { startedAt, hasExited: state === 'Z' && threads === '1', isStopped: state === 'T' };
}

function exists(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // Only ESRCH means that the process is gone. EPERM means that it exists and belongs to another user.
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}

function readOr(fallback: string, read: () => string): string {
  try {
    return read();
  } catch {
    return fallback;
  }
}
