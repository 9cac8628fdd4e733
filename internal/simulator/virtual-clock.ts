import type { Clock } from '../../pkg/clock/index.ts';

/** The clock of a simulation. It advances to the next event only when all other work is idle. */
export interface VirtualClock extends Clock {
  /**
   * Runs `act` after `delayMs`, and returns a function that cancels it. Simultaneous events run in scheduling order.
   */
  schedule(delayMs: number, act: () => void): () => void;
  /** Moves the wall clock alone, as a time server does. */
  jump(ms: number): void;
  /** Pauses virtual time until real asynchronous work, such as signing in a thread, has finished. */
  hold<T>(work: Promise<T>): Promise<T>;
  /** Runs events until the promise settles. Throws if no events are left before it does. */
  run<T>(promise: Promise<T>): Promise<T>;
  /** Called after every event. */
  onEvent: (() => void) | undefined;
}

interface Due {
  readonly at: number;
  readonly order: number;
  readonly act: () => void;
  /** Whether this event ends a `sleep()`. If so, the clock lets the code that awaits it run before the next event. */
  readonly wakes: boolean;
}

/** A clock that starts at `start`, in milliseconds since the epoch. */
export function createVirtualClock(start: number): VirtualClock {
  const queue: Due[] = [];
  let elapsed = 0;
  let offset = start;
  let orders = 0;
  let held = 0;

  function add(delayMs: number, act: () => void, wakes: boolean): () => void {
    orders += 1;
    const due: Due = { at: elapsed + Math.max(0, delayMs), order: orders, act, wakes };
    let index = queue.length;
    while (index > 0 && (queue[index - 1]?.at ?? 0) > due.at) index -= 1;
    queue.splice(index, 0, due);
    return () => {
      const found = queue.indexOf(due);
      if (found >= 0) queue.splice(found, 1);
    };
  }

  async function settle(): Promise<void> {
    do await turn();
    while (held > 0);
  }

  const clock: VirtualClock = {
    onEvent: undefined,
    now: () => offset + elapsed,
    monotonic: () => elapsed,
    schedule: (delayMs, act) => add(delayMs, act, false),
    jump(ms) {
      offset += ms;
    },
    sleep: (ms, signal) => sleepOn(signal, (wake) => add(ms, wake, true)),
    async hold(work) {
      held += 1;
      try {
        return await work;
      } finally {
        held -= 1;
      }
    },
    async run(promise) {
      let isSettled = false;
      const note = (): void => {
        isSettled = true;
      };
      promise.then(note, note);
      await settle();
      while (!isSettled) {
        const due = queue.shift();
        if (due === undefined) throw new Error('the simulated world stands still: nothing is left to happen');
        elapsed = due.at;
        due.act();
        clock.onEvent?.();
        if (due.wakes) await settle();
      }
      return await promise;
    },
  };
  return clock;
}

/**
 * Implements {@link Clock}'s sleep on an event queue. `arm` schedules the wake-up and returns a function that cancels
 * it. `forsake` rejects a sleep that will never be woken.
 */
export function sleepOn(
  signal: AbortSignal | undefined,
  arm: (wake: () => void, forsake: (reason: Error) => void) => () => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) {
      reject(signal.reason);
      return;
    }
    const onAbort = (): void => {
      cancel();
      reject(signal?.reason);
    };
    const cancel = arm(() => {
      signal?.removeEventListener('abort', onAbort);
      resolve();
    }, reject);
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}

/** Waits for the next turn of the event loop, so that all pending promise callbacks run first. */
function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
