import { storedObjects } from '../../../../internal/simulator/index.ts';
import type { Checker } from '../run.ts';

const CREATE_SECRET = /^POST .*\/kube-system\/secrets$/;

/** It names the UID of the ConfigMap, so a late attempt on another API server cannot delete a newer one. */
const RESET = 'DELETE configmaps';

/**
 * S12: a process that lost its lock changes nothing more. The store checks the lock before every write, and a write
 * precedes every effect. The effect that was in progress ends within its deadline, and the next process waits for it.
 */
export function fenced(): Checker {
  let creates = 0;
  let known: ReadonlySet<string> | undefined;
  return {
    property: 'S12 fencing',
    check({ faults, world }) {
      const call = faults.trespasses.find((each) => !isProbe(each) && each !== RESET);
      if (call !== undefined) return `${call} was sent by a process that had lost its lock`;
      if (!faults.fired.some(({ outcome }) => outcome === 'taken-over')) return undefined;
      // The name of a call does not say which Secret it creates.
      const [before, createsBefore] = [known, creates];
      known = new Set(storedObjects(world).map(({ name }) => name));
      creates = faults.trespasses.filter((each) => CREATE_SECRET.test(each)).length;
      if (before === undefined || creates === createsBefore) return undefined;
      const created = [...known].find((name) => !before.has(name) && !name.startsWith('ichor-key-rotation-'));
      return created && `the Secret ${created} was created by a process that had lost its lock`;
    },
  };
}

/** Whether a call only checks a token, or creates or deletes one of Ichor's test Secrets. A verification runs to its end. */
export function isProbe(call: string): boolean {
  return (
    CREATE_SECRET.test(call) || /^POST .*\/(tokenreviews|token)$|^DELETE .*\/secrets\/ichor-key-rotation-/.test(call)
  );
}
