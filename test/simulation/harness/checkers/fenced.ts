import type { Checker } from '../run.ts';

/** Requests that issue or review a token. They store nothing. */
const QUESTION = /^POST .*\/(tokenreviews|token)$/;

/**
 * Checks invariant S12: a process that lost the store's lock changes nothing more. Every action begins with a store
 * write, which checks the lock. An action already in progress ends within its deadline, and the next process waits.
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
