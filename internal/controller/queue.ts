import { performance } from 'node:perf_hooks';
import type { Clock } from '../../pkg/clock/index.ts';
import type { ObjectName } from '../store/kubernetes/index.ts';

/** Runs one reconcile at a time per object. An object that is added during its reconcile runs once more afterwards. */
export interface WorkQueue {
  add(object: ObjectName): void;
  /** Objects that wait for a free slot. */
  depth(): number;
  /** Resolves when no reconcile is running. */
  drained(): Promise<void>;
}

export interface QueueOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly concurrency: number;
  /** Starts measuring load. The returned function reports whether the process has been short of CPU since the start. */
  readonly measureLoad?: () => () => boolean;
  /** Returns the milliseconds until the next run, or nothing to wait for a change. A failure is retried with backoff. */
  reconcile(object: ObjectName): Promise<number | undefined>;
}

/**
 * How long a reconcile counts against the concurrency limit. It then continues without its slot, so that stuck clusters
 * cannot fill the queue.
 */
const SLOT_MS = 2_000;
const FIRST_BACKOFF_MS = 500;
const LONGEST_BACKOFF_MS = 15_000;

export function keyOf({ namespace, name }: ObjectName): string {
  return `${namespace}/${name}`;
}

/** Sleeps, and returns early if the signal aborts. */
export function pause(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  return clock.sleep(ms, signal).catch(() => undefined);
}

function measureEventLoop(): () => boolean {
  const start = performance.eventLoopUtilization();
  return () => performance.eventLoopUtilization(start).utilization > 0.5;
}

export function createQueue(options: QueueOptions): WorkQueue {
  const { clock, signal, measureLoad = measureEventLoop } = options;
  const waiting = new Map<string, ObjectName>();
  const running = new Map<string, Promise<void>>();
  const addedAgain = new Set<string>();
  const timers = new Map<string, AbortController>();
  const failures = new Map<string, number>();
  let free = options.concurrency;

  function add({ namespace, name }: ObjectName): void {
    const key = keyOf({ namespace, name });
    timers.get(key)?.abort();
    timers.delete(key);
    if (running.has(key)) addedAgain.add(key);
    else waiting.set(key, { namespace, name });
    queueMicrotask(dispatch);
  }

  function dispatch(): void {
    for (const [key, object] of waiting) {
      if (free === 0 || signal.aborted) return;
      waiting.delete(key);
      free -= 1;
      const finished = new AbortController();
      running.set(
        key,
        run(key, object).finally(() => finished.abort()),
      );
      void holdSlot(finished.signal);
    }
  }

  /**
   * Frees a reconcile's slot when it finishes, or after `SLOT_MS`. The slot stays taken while the process is short of
   * CPU, because starting more reconciles would only make all of them time out.
   */
  async function holdSlot(finished: AbortSignal): Promise<void> {
    for (;;) {
      const wasBusy = measureLoad();
      await pause(clock, SLOT_MS, finished);
      if (finished.aborted || !wasBusy()) break;
    }
    free += 1;
    dispatch();
  }

  async function run(key: string, object: ObjectName): Promise<void> {
    const failed = failures.get(key) ?? 0;
    failures.delete(key);
    const delayMs = await options.reconcile(object).catch(() => {
      failures.set(key, failed + 1);
      return Math.min(FIRST_BACKOFF_MS * 2 ** failed, LONGEST_BACKOFF_MS);
    });
    running.delete(key);
    // A failing reconcile may cause changes itself. They must not cancel its backoff.
    if (addedAgain.delete(key) && !failures.has(key)) return add(object);
    if (delayMs === undefined || signal.aborted) return;
    const timer = new AbortController();
    timers.set(key, timer);
    clock.sleep(delayMs, timer.signal).then(
      () => add(object),
      () => undefined,
    );
  }

  signal.addEventListener('abort', () => {
    for (const timer of timers.values()) timer.abort();
  });
  return {
    add,
    depth: () => waiting.size,
    async drained() {
      while (running.size > 0) await Promise.all(running.values());
    },
  };
}
