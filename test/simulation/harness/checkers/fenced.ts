import type { Checker } from '../run.ts';

/**
 * S12: a process whose lock was taken over changes nothing any more. The store's
 * lock is asked before every write, and nothing is sent without a write before
 * it; the effect that was under way ends within its deadline, and is waited for.
 */
export function fenced(): Checker {
  return {
    property: 'S12 fencing',
    check({ faults }) {
      const call = faults.trespasses.find((each) => !isProbe(each));
      return call === undefined ? undefined : `${call} was sent by a program whose lock another one had taken`;
    },
  };
}

/** Whether a call only checks a token, or creates or deletes one of Ichor's test Secrets. A verification runs to its end. */
export function isProbe(call: string): boolean {
  return /^POST .*\/(tokenreviews|token|kube-system\/secrets)$|^DELETE .*\/secrets\/ichor-key-rotation-/.test(call);
}
