import type { Checker } from '../run.ts';

const MINUTE_MS = 60_000;
/**
 * The most reconciles allowed in a minute: one after each action, and two a second in between. Each write conflict or
 * crash raises the limit.
 */
const LOOKS_A_MINUTE = 140;
/**
 * The extra reconciles allowed per minute when keys are rotated. Each API server then needs another config apply and a
 * kubelet restart, and can restart in as little as four simulated seconds.
 */
const KEY_EFFECTS_A_MINUTE = 30;

/**
 * Checks invariant L4: however often calls fail or writes conflict, reconciles and calls stay bounded, and Retry-After
 * is honoured.
 */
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
      // Refused calls do not raise the limit, because Ichor retries them with a growing delay.
      const again = faults.fired.filter(({ outcome }) => outcome !== 'refused').length;
      const bound =
        LOOKS_A_MINUTE + ((scenario.spec?.type ?? 'CARotation') === 'CARotation' ? 0 : KEY_EFFECTS_A_MINUTE);
      return recent > bound + 4 * again ? `${recent} looks in a minute` : undefined;
    },
  };
}
