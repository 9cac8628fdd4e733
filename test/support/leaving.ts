import { constants } from 'node:os';
import { type Say, sayOnStderr } from './clock-lines.ts';

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/** Signals within this time count as one. Under `npm run`, a Ctrl-C arrives from both the terminal and npm. */
const SAME_SIGNAL_MS = 1_000;

/** Tracks resources that must be cleaned up before the program exits, even if a signal interrupts it. */
export interface Leaving {
  /** Aborts when the program gets SIGINT or SIGTERM, to cancel resources that are still being created. */
  readonly signal: AbortSignal;
  /**
   * Waits for a resource to be created, and disposes of it when the program ends. If a signal arrives during creation,
   * the program waits for the creating code, because only that code knows what to clean up.
   */
  keep<T extends AsyncDisposable>(making: Promise<T>): Promise<T>;
}

/**
 * Runs `work`, then disposes of the resources that it kept, in reverse order. The cleanup runs on success, on failure,
 * and on SIGINT or SIGTERM, which exit with code 130 or 143. After a signal it does not wait for `work`, which could
 * take half an hour. A second signal, at least a second later, exits immediately.
 */
export async function takingDown<T>(work: (leaving: Leaving) => Promise<T>, say: Say = sayOnStderr): Promise<T> {
  const told = new AbortController();
  const kept: (() => Promise<void>)[] = [];
  let ending: Promise<void> | undefined;
  let toldAt = 0;
  const end = (): Promise<void> => {
    // If the cleanup has already started when a signal arrives, it continues.
    ending ??= takeDown(kept);
    return ending;
  };
  const leave = (signal: (typeof SIGNALS)[number]): void => {
    const code = 128 + constants.signals[signal];
    if (told.signal.aborted) {
      if (performance.now() - toldAt >= SAME_SIGNAL_MS) process.exit(code);
      return;
    }
    toldAt = performance.now();
    say(`${signal}: taking down what was made; once more ends at once and leaves it`);
    told.abort(new Error(`${signal} ended this program`));
    const exit = () => process.exit(code);
    end().then(exit, (error: unknown) => {
      say(`error: not everything could be taken down: ${error instanceof Error ? error.message : String(error)}`);
      exit();
    });
  };
  const keep: Leaving['keep'] = async (making) => {
    // A resource whose creation failed has left nothing to clean up.
    kept.push(async () => (await making.catch(() => undefined))?.[Symbol.asyncDispose]());
    const made = await making;
    told.signal.throwIfAborted();
    return made;
  };
  for (const signal of SIGNALS) process.on(signal, leave);
  try {
    return await work({ signal: told.signal, keep });
  } catch (error) {
    // After a signal, the work may fail because its resources are being removed. Ignore that, since the process is
    // about to exit.
    if (told.signal.aborted) await new Promise<never>(() => undefined);
    throw error;
  } finally {
    await end();
    for (const signal of SIGNALS) process.off(signal, leave);
  }
}

/** Runs every cleanup step, and then throws the first error, if any. */
async function takeDown(kept: readonly (() => Promise<void>)[]): Promise<void> {
  const errors: unknown[] = [];
  for (const dispose of kept.toReversed()) await dispose().catch((error: unknown) => errors.push(error));
  if (errors.length > 0) throw errors[0];
}

/** Waits for a read-only task until the signal aborts. The task then keeps running, and its result is ignored. */
export async function unlessAborted<T>(waiting: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return waiting;
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const onAbort = () => reject(signal.reason);
  if (signal.aborted) onAbort();
  signal.addEventListener('abort', onAbort, { once: true });
  try {
    return await Promise.race([waiting, aborted]);
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}

/** Runs `undo` if the process exits before the result is disposed of. `undo` must do all its work synchronously. */
export function atExit(undo: () => void): Disposable {
  process.once('exit', undo);
  return { [Symbol.dispose]: () => process.off('exit', undo) };
}
