import type { Clock } from '../../../pkg/clock/index.ts';
import { StoreError } from '../error.ts';
import { type HeldLock, isHeldLock, type LockMeans, tryLock } from './lock.ts';

/** How long a writer waits for another one. A write takes milliseconds; a slow disk or a network file system may take seconds. */
const PATIENCE_MS = 15_000;
const RETRY_MS = 10;

/**
 * Admits one writer at a time to a store, across processes and within this one. Unlike the cluster lock, it is held for
 * only milliseconds. A command that only pauses or annotates an operation needs no other lock.
 */
export interface WriteLock {
  /**
   * Runs `work` under the lock. `takeOver` also takes the lock from a writer on another host that still holds it when
   * the wait times out.
   * Errors: `locked`; whatever `work` throws.
   */
  run<T>(work: () => Promise<T>, options?: { readonly takeOver?: boolean }): Promise<T>;
}

/** Creates the write lock that a directory represents. */
export function createWriteLock(means: LockMeans & { readonly clock: Clock }, directory: string): WriteLock {
  let last: Promise<unknown> = Promise.resolve();
  /** A lock that could not be released because the file system failed. The next call reuses it. */
  let kept: HeldLock | undefined;

  async function runAlone<T>(work: () => Promise<T>, takeOver: boolean): Promise<T> {
    const lock = kept !== undefined && (await kept.isHeld()) ? kept : await waitForLock(means, directory, takeOver);
    kept = lock;
    try {
      return await work();
    } finally {
      await lock.release().then(
        () => {
          kept = undefined;
        },
        () => undefined,
      );
    }
  }

  return {
    run(work, options = {}) {
      const result = last.then(() => runAlone(work, options.takeOver === true));
      last = result.catch(() => undefined);
      return result;
    },
  };
}

async function waitForLock(
  means: LockMeans & { readonly clock: Clock },
  directory: string,
  takeOver: boolean,
): Promise<HeldLock> {
  const { clock } = means;
  const deadline = clock.monotonic() + PATIENCE_MS;
  for (;;) {
    const isLate = clock.monotonic() >= deadline;
    const result = await tryLock(means, directory, { purpose: 'one write', takeOver: takeOver && isLate });
    if (isHeldLock(result)) return result;
    if (isLate) {
      const { pid, host, since } = result;
      throw new StoreError(
        'locked',
        directory,
        `process ${pid} on ${host} has been writing since ${since}. Nothing was changed`,
      );
    }
    await clock.sleep(RETRY_MS);
  }
}
