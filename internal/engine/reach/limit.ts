import { createTurns } from '../../../pkg/kube/index.ts';

/** Runs work when its turn comes. */
export type Limiter = <T>(work: () => Promise<T>) => Promise<T>;

/** At most `count` pieces of work run at once, in the order of arrival. */
export function createLimiter(count: number): Limiter {
  const turns = createTurns(count);
  return async (work) => {
    const release = await turns.take();
    try {
      return await work();
    } finally {
      release();
    }
  };
}
