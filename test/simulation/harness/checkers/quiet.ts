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
      const later = faults.calls.slice(callsAtDone).filter((call) => !(wasOvertaken && isProbe(call)));
      return later.length === 0 ? undefined : `after the end: ${later.join(', ')}`;
    },
  };
}
