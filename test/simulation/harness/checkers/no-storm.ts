import type { Checker } from '../run.ts';

const MINUTE_MS = 60_000;
/** A look after each of the effects of a minute, at most two a second between them, and one again for each conflict or crash. */
const LOOKS_A_MINUTE = 140;
/** Keys add an apply and a kubelet restart for each API server, which a brisk world replaces in four seconds. */
const KEY_EFFECTS_A_MINUTE = 30;

/** L4: however often calls fail or writes conflict, looks and calls stay within a bound, and Retry-After is honoured. */
export function noStorm(): Checker {
  let from = 0;
  return {
    property: 'L4 no storm',
    check({ world, faults, scenario }) {
      const [pressed] = faults.log.askedTooSoon;
      if (pressed !== undefined) return `the API server at ${pressed} was asked before its Retry-After was over`;
      const now = world.clock.monotonic();
      const { looks } = faults;
      while (from < looks.length && (looks[from]?.at ?? 0) < now - MINUTE_MS) from += 1;
      const recent = looks.length - from;
      // What is refused is asked again later each time.
      const again = faults.fired.filter(({ outcome }) => outcome !== 'refused').length;
      const bound =
        LOOKS_A_MINUTE + ((scenario.spec?.type ?? 'CARotation') === 'CARotation' ? 0 : KEY_EFFECTS_A_MINUTE);
      return recent > bound + 4 * again ? `${recent} looks in a minute` : undefined;
    },
  };
}
