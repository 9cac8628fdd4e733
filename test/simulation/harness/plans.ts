import { type Fault, outcomesOf } from '../ports/faults.ts';

/** One plan for each possible fault at each call of a fault-free run. */
export function singleFaults(calls: readonly string[]): Fault[][] {
  return calls.flatMap((call, at) => outcomesOf(call).map((outcome) => [{ at, outcome }]));
}

/**
 * Plans that crash during recovery: before or after the first call that follows a crash, or after an unanswered call.
 */
export function recoveryFaults(calls: readonly string[]): Fault[][] {
  // After a crash at the very end there is nothing left to recover.
  return calls.slice(0, -2).flatMap((call, at): Fault[][] => {
    const crashes: Fault[][] = (['crash-before', 'crash-after'] as const).flatMap((first) =>
      (['crash-before', 'crash-after'] as const).map((second) => [
        { at, outcome: first },
        { at: at + 1, outcome: second },
      ]),
    );
    if (call.startsWith('store ')) return crashes;
    const silences: Fault[][] = (['late', 'lost', 'dropped'] as const).map((first) => [
      { at, outcome: first },
      { at: at + 1, outcome: 'crash-after' },
    ]);
    return [...crashes, ...silences];
  });
}

/** Plans with two faults at two of the selected calls, for testing a rolling reboot. */
export function pairsOfFaults(calls: readonly string[], isMeant: (call: string) => boolean): Fault[][] {
  const meant = [...calls.entries()].filter(([, call]) => isMeant(call));
  return meant.flatMap(([first, call], index) =>
    meant.slice(index + 1).flatMap(([second, other]) =>
      outcomesOf(call).flatMap((a) =>
        outcomesOf(other).map((b): Fault[] => [
          { at: first, outcome: a },
          { at: second, outcome: b },
        ]),
      ),
    ),
  );
}
