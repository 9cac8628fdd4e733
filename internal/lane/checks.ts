import type { Check } from './model.ts';

/** Collects the checks of one step. A failed check does not end the step, because later results are still useful. */
export interface Checks {
  /** Records a check, whether it passed, and what was found. */
  that(what: string, ok: boolean, found: string): void;
  /** Records a measurement that does not affect the outcome. */
  figure(name: string, value: string | number): void;
  readonly list: readonly Check[];
  readonly figures: Readonly<Record<string, string | number>>;
}

/** Creates an empty list of checks. `onCheck` is called for each check that is recorded. */
export function createChecks(onCheck: (check: Check) => void = () => undefined, interrupted?: AbortSignal): Checks {
  const list: Check[] = [];
  const figures: Record<string, string | number> = {};
  return {
    that(what, ok, found) {
      // What a step finds after Ctrl-C is no evidence, so the step ends here.
      interrupted?.throwIfAborted();
      const check = { what, ok, found };
      list.push(check);
      onCheck(check);
    },
    figure(name, value) {
      figures[name] = value;
    },
    list,
    figures,
  };
}
