import { performance } from 'node:perf_hooks';

/** Runs a function, and returns its result and its duration in ms. */
export function timed<T>(run: () => T): { readonly result: T; readonly ms: number } {
  const begin = performance.now();
  const result = run();
  return { result, ms: performance.now() - begin };
}

/**
 * Returns the time in ms that one second of work on an idle host takes here, so that time limits scale with the host's
 * load.
 */
export function oneSecond(): number {
  const { ms } = timed(() => {
    let sum = 0;
    for (let n = 0; n < 30_000_000; n++) sum += n % 7;
    return sum;
  });
  return 1000 * Math.max(1, ms / 60);
}
