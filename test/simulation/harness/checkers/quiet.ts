import type { Checker } from '../run.ts';
import { isProbe } from './fenced.ts';

/** L7: after Done nothing is written any more, not even by a program that is started again. */
export function quiet(): Checker {
  return {
    property: 'L7 quiet',
    end({ faults }) {
      const { callsAtDone } = faults.log;
      if (callsAtDone === undefined) return undefined;
      const wasOvertaken = faults.fired.some(({ outcome }) => outcome === 'taken-over' || outcome === 'pause');
      const later = faults.calls.slice(callsAtDone).filter((call) => !(wasOvertaken && isFinishing(call)));
      return later.length === 0 ? undefined : `after the end: ${later.join(', ')}`;
    },
  };
}

/**
 * What a process that lost its lock may still send. A rewrite changes no content, the removal of the root CA
 * bundle repeats what the next process did, and S12 limits how long both go on.
 */
function isFinishing(call: string): boolean {
  return isProbe(call) || /^PUT .*\/secrets\/|^DELETE .*\/ichor-root-ca-bundle$|^PATCH configmaps$/.test(call);
}
