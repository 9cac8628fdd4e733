import type { Checker } from '../run.ts';

/** Checks invariant L7: a process that is started on a completed operation changes nothing. */
export function quiet(): Checker {
  return {
    property: 'L7 quiet',
    end: ({ log }) => (log.afterDone.length === 0 ? undefined : `after the end: ${log.afterDone.join(', ')}`),
  };
}
