import type { Check } from './model.ts';

/** Collects the checks of one step. A failed check does not end the step, because later results are still useful. */
export interface Checks {
  /** Records a check, whether it passed, and what was found. */
  that(what: string, ok: boolean, found: string): void;
  /** Records a check whose state was not observed. It neither passes nor fails, and makes the step incomplete. */
  missed(what: string, why: string): void;
  /** Records a measurement that does not affect the outcome. */
  figure(name: string, value: string | number): void;
  readonly list: readonly Check[];
  /** The checks that were missed, each with its reason. */
  readonly unobserved: readonly string[];
  readonly figures: Readonly<Record<string, string | number>>;
}

/** Creates an empty list of checks. `onCheck` is called for each check that is recorded. */
export function createChecks(onCheck: (check: Check) => void = () => undefined, interrupted?: AbortSignal): Checks {
  const list: Check[] = [];
  const unobserved: string[] = [];
  const figures: Record<string, string | number> = {};
  return {
    that(what, ok, found) {
      // What a step finds after Ctrl-C is no evidence, so the step ends here.
      interrupted?.throwIfAborted();
      const check = { what, ok, found };
      list.push(check);
      onCheck(check);
    },
    missed(what, why) {
      interrupted?.throwIfAborted();
      unobserved.push(`${what} (${why})`);
    },
    figure(name, value) {
      figures[name] = value;
    },
    list,
    unobserved,
    figures,
  };
}
