import type { LaneContext } from './model.ts';

/** How long a busy node may take to answer, or to show a config that it has accepted, in ms. */
const WITHIN_MS = 5 * 60_000;

/**
 * Repeats a reading until it is as expected, or the deadline passes. Returns the last attempt's result, which is
 * `undefined` if that attempt failed.
 */
export async function readUntil<T>(
  { clock, interrupted }: Pick<LaneContext, 'clock' | 'interrupted'>,
  read: () => Promise<T>,
  isExpected: (value: T) => boolean = () => true,
): Promise<T | undefined> {
  const deadline = clock.monotonic() + WITHIN_MS;
  for (;;) {
    interrupted?.throwIfAborted();
    const value = await read().catch(() => undefined);
    if ((value !== undefined && isExpected(value)) || clock.monotonic() >= deadline) return value;
    await clock.sleep(1_000);
  }
}
