import { existsSync } from 'node:fs';

/** The parts of `process` that are needed to re-execute the command. */
export type Host = Pick<NodeJS.Process, 'argv' | 'env' | 'execArgv' | 'execPath'> & {
  readonly execve?: (file: string, args: readonly string[], env: NodeJS.ProcessEnv) => void;
};

/** The long-running commands that get a small heap. Most of what they allocate is short-lived. */
const LONG: ReadonlySet<string> = new Set([
  'cluster clients',
  'cluster rotate',
  'cluster rotate-ca',
  'cluster rotate-key',
  'config apply',
  'operation delete',
  'operation abort',
]);

/**
 * Node.js flags that keep the heap small. By default V8's young generation grows to 67 MB, more than a rotation's live
 * data, and its old generation to twice the live data. `--expose-gc` lets the reader of etcd snapshots free its
 * buffers. V8 reads these flags only when it starts, and a `#!` line cannot pass them on every system.
 */
export const SMALL_HEAP_FLAGS = [
  '--max-semi-space-size=4',
  '--initial-old-space-size=16',
  '--heap-growing-percent=25',
  '--expose-gc',
];

/**
 * Environment variables that stop glibc from keeping freed memory in a pool per thread. Other C libraries ignore them.
 */
const SMALL_MALLOC = { MALLOC_ARENA_MAX: '1', MALLOC_MMAP_THRESHOLD_: '131072' };

/**
 * Re-executes a long-running command in the same process with a small heap. Returns if that is already done, not
 * needed, or not possible (Windows). The command then only uses more memory.
 */
export function beginWithSmallHeap(host: Host): void {
  const isLong = LONG.has(host.argv.slice(2, 4).join(' '));
  const isSet = [...host.execArgv, host.env.NODE_OPTIONS ?? ''].some((text) => text.includes('-semi-space-size'));
  // If the Node.js binary was removed since the start, execve would fail and end the process.
  if (!isLong || isSet || host.execve === undefined || !existsSync(host.execPath)) return;
  const [, ...args] = host.argv;
  host.execve(host.execPath, [host.execPath, ...SMALL_HEAP_FLAGS, ...host.execArgv, ...args], {
    ...SMALL_MALLOC,
    ...host.env,
  });
}
