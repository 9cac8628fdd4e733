import type { Checker } from '../run.ts';

/** Requests that issue or review a token. They store nothing. */
const QUESTION = /^POST .*\/(tokenreviews|token)$/;

/**
 * Checks invariant S12: a process that lost its lock changes nothing more. The store checks the lock before every
 * write, and a write precedes every effect. The effect that was in progress ends within its deadline, and the next
 * process waits for it.
 */
export function fenced(): Checker {
  return {
    property: 'S12 fencing',
    check({ faults }) {
      const call = faults.trespasses.find((each) => !QUESTION.test(each));
      return call && `${call} was sent by a process that had lost its lock`;
    },
  };
}
