import { StaleOperationError } from '../store/index.ts';
import type { Ports } from './ports.ts';
import type { Engine, Reconciled } from './reconcile.ts';

/** The options for running an operation. */
export interface RunOptions {
  readonly engine: Pick<Engine, 'reconcile'>;
  readonly clock: Ports['clock'];
  readonly name: string;
  /** Called after every reconcile. Returning `true` ends the run, for example at a hand-off that needs the user. */
  readonly onLook?: (reconciled: Reconciled) => boolean | Promise<boolean>;
  readonly signal?: AbortSignal;
}

/** Why a run ended. */
export type RunEnd = 'done' | 'gone' | 'stopped' | 'detached';

/** Reconciles one operation until it ends or is deleted, or the caller asks to stop. Returns only between actions. */
export async function runOperation(options: RunOptions): Promise<RunEnd> {
  const { engine, clock, name, signal } = options;
  for (;;) {
    if (signal?.aborted) return 'detached';
    const reconciled = await look(engine, name);
    if (reconciled === undefined) return 'gone';
    if (reconciled === 'stale') continue;
    if ((await options.onLook?.(reconciled)) === true) return 'stopped';
    if (reconciled.recheckAfterMs === undefined) return 'done';
    try {
      await clock.sleep(reconciled.recheckAfterMs, signal);
    } catch (error) {
      if (signal?.aborted) return 'detached';
      throw error;
    }
  }
}

async function look(engine: RunOptions['engine'], name: string): Promise<Reconciled | 'stale' | undefined> {
  try {
    return await engine.reconcile(name);
  } catch (error) {
    // Someone paused, deleted or acknowledged the operation in the meantime, so read it again.
    if (error instanceof StaleOperationError) return 'stale';
    throw error;
  }
}
