import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { access, constants, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { EvacuationHook, HookCall } from '../../engine/index.ts';
import { OperationError } from '../error.ts';
import { KEPT_BYTES, lastWords } from './hook-output.ts';

/** The timeout of one hook call. The engine waits meanwhile, so a hook that needs longer must return `NOT_YET`. */
const TIMEOUT_MS = 30_000;

/** How long to wait for the pipes to close after the hook exits. A process that left its group may hold them open. */
const PIPES_MS = 1_000;

/** The exit code with which a hook asks to be called again: EX_TEMPFAIL of sysexits.h. */
const NOT_YET = 75;

/**
 * A wrapper script that runs the hook, and kills the whole process group when the other end of descriptor 3 closes.
 * This stops the hook if `ichor` dies without cleaning up (kill -9, out of memory).
 */
const GUARD = `"$@" 3<&- &
program=$!
exec >/dev/null 2>&1
{ read -r line <&3; kill -KILL 0; } &
wait "$program"`;

/** Options for running evacuation hooks. */
export interface HookOptions {
  /** The hook's environment. Ichor's own variables are removed from it. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The cluster directory, which is the hook's working directory. */
  readonly directory: string;
  /** Aborts when the user interrupts Ichor. The hook is killed immediately, and the next run calls it again. */
  readonly signal: AbortSignal;
  /** Overrides the timeout of a hook call, for tests. */
  readonly timeoutMs?: number;
}

type Answer = Awaited<ReturnType<EvacuationHook['ask']>>;

/** Runs evacuation hooks as programs of this host; `docs/reference/evacuation-hook.md` has their contract. */
export function createEvacuationHook(options: HookOptions): EvacuationHook {
  return {
    async ask(call) {
      const problem = await whyNotRunnable(call.program);
      return problem === undefined ? await run(call, options) : { outcome: 'Refused', found: problem };
    },
  };
}

/** Checks that the hook is executable before an operation uses it. Errors: `usage`. */
export async function checkHook(program: string): Promise<void> {
  const problem = await whyNotRunnable(program);
  if (problem === undefined) return;
  throw new OperationError('usage', `--evacuation-hook: ${program} ${problem}`, 'Nothing was changed.');
}

async function whyNotRunnable(program: string): Promise<string | undefined> {
  try {
    if (!(await stat(program)).isFile()) return 'is not a file';
    await access(program, constants.X_OK);
    return undefined;
  } catch (error) {
    return `cannot be executed: ${(error as NodeJS.ErrnoException).code ?? String(error)}`;
  }
}

function run(call: HookCall, options: HookOptions): Promise<Answer> {
  const { timeoutMs = TIMEOUT_MS } = options;
  const { signal = options.signal } = call;
  const child = spawn('/bin/sh', ['-c', GUARD, 'ichor', call.program, call.call, call.node], {
    cwd: options.directory,
    env: environmentOf(call, options),
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    // Give the hook its own process group, so that Ctrl-C does not reach it and its children can be killed with it.
    detached: true,
  });
  const printed = keepEnd(child);
  let why: Answer | undefined;
  const stop = (answer: Answer): void => {
    why ??= answer;
    killGroup(child);
  };
  const onLeaving = (): void => stop({ outcome: 'NotYet', found: 'stopped because ichor was interrupted' });
  const timer = setTimeout(() => {
    const found = `the hook timed out after ${timeoutMs / 1_000} s and was killed`;
    stop({ outcome: 'Refused', found: withWords(found, printed()) });
  }, timeoutMs);
  signal.addEventListener('abort', onLeaving, { once: true });
  if (signal.aborted) onLeaving();
  return ended(child)
    .then((how) => why ?? answerOf(how, printed()))
    .finally(() => {
      clearTimeout(timer);
      signal.removeEventListener('abort', onLeaving);
    });
}

/** The hook's environment, without Ichor's own variables: `ICHOR_PASSPHRASE` would decrypt the bundle. */
function environmentOf(call: HookCall, { env, directory }: HookOptions): NodeJS.ProcessEnv {
  const others = Object.entries(env).filter(([name]) => !name.startsWith('ICHOR_'));
  const kubeconfig = join(directory, 'kubeconfig');
  return {
    ...Object.fromEntries(others),
    ICHOR_OPERATION: call.operation,
    ICHOR_MACHINE: call.machine,
    ICHOR_ADDRESS: call.address,
    ICHOR_NODE: call.node,
    ...(existsSync(kubeconfig) ? { ICHOR_KUBECONFIG: kubeconfig } : {}),
  };
}

/** Keeps the tail of the hook's stdout and stderr, interleaved in order of arrival. */
function keepEnd({ stdout, stderr }: ChildProcess): () => string {
  let kept = Buffer.alloc(0);
  let isCut = false;
  const keep = (chunk: Buffer): void => {
    const all = Buffer.concat([kept, chunk]);
    isCut ||= all.length > KEPT_BYTES;
    kept = all.subarray(-KEPT_BYTES);
  };
  stdout?.on('data', keep);
  stderr?.on('data', keep);
  // Drop a truncated first line, because there is no way to tell what it contained.
  return () => kept.toString('utf8').replace(isCut ? /^[^\n]*/ : '', '');
}

type HowEnded = { readonly code: number | null; readonly signal: NodeJS.Signals | null } | { readonly error: Error };

function ended(child: ChildProcess): Promise<HowEnded> {
  return new Promise((resolve) => {
    child.on('error', (error) => resolve({ error }));
    child.on('exit', (code, signal) => {
      // Kill any processes that the hook left behind, and the wrapper, which would hold the pipes open for a second.
      killGroup(child);
      const timer = setTimeout(() => {
        for (const pipe of child.stdio) pipe?.destroy();
      }, PIPES_MS);
      child.on('close', () => {
        clearTimeout(timer);
        resolve({ code, signal });
      });
    });
  });
}

function killGroup({ pid }: ChildProcess): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, 'SIGKILL');
  } catch (error) {
    // The process group is empty, or (EPERM, on macOS) contains only zombies.
    if (!['ESRCH', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}

function answerOf(how: HowEnded, printed: string): Answer {
  if ('error' in how) return { outcome: 'Refused', found: `it cannot be run: ${how.error.message}` };
  if (how.code === 0) return { outcome: 'Done', found: withWords('exit code 0', printed) };
  if (how.code === NOT_YET) return { outcome: 'NotYet', found: withWords(`exit code ${NOT_YET}`, printed) };
  const found = how.code === null ? `ended by ${how.signal ?? 'a signal'}` : `exit code ${how.code}`;
  return { outcome: 'Refused', found: withWords(found, printed) };
}

function withWords(found: string, printed: string): string {
  const words = lastWords(printed);
  return words === '' ? found : `${found}: ${words}`;
}
