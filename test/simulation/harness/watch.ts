import type { Checker, Moment, Violation } from './run.ts';

/** Runs the checkers, and collects the first violation of each. */
export interface Watch {
  readonly violations: Violation[];
  look(): void;
  finish(): void;
}

/** The checkers run at least this often, even if nothing has happened. */
const UNASKED_MS = 2_000;

/** Watches the named operation, which must exist. */
export function createWatch(
  input: Pick<Moment, 'world' | 'store' | 'scenario' | 'faults' | 'budget'>,
  name: string,
  checkers: readonly Checker[],
): Watch {
  const { world, store, faults, budget } = input;
  const violations: Violation[] = [];
  const before = store.document.bundle;
  let latest = store.operations.get(name) as Moment['latest'];
  let seen = { lines: -1, at: 0 };

  function ask(question: (checker: Checker, moment: Moment) => string | undefined): void {
    const operation = store.operations.get(name);
    latest = operation ?? latest;
    const moment: Moment = { ...input, log: faults.log, before, latest, operation };
    budget.update(moment);
    for (const checker of checkers) {
      const { property, needsBudget } = checker;
      if ((needsBudget && budget.exceeded) || violations.some((each) => each.property === property)) continue;
      const message = question(checker, moment);
      if (message === undefined) continue;
      violations.push({ property, at: world.clock.monotonic(), message });
      world.trace(`BROKEN ${property}`);
    }
  }

  /** Runs `check` on each checker that implements `hook`, so that it sees the state just before Ichor's call. */
  function beforeCall(hook: 'sends' | 'wrote'): void {
    ask((checker, moment) => checker[hook] && checker.check?.(moment));
  }

  faults.log.onRequest = (request) => {
    beforeCall('sends');
    ask((checker, moment) => checker.sends?.(moment, request));
  };
  faults.log.onWrite = (write) => {
    beforeCall('wrote');
    const result = write();
    ask((checker, moment) => checker.wrote?.(moment));
    return result;
  };
  return {
    violations,
    look() {
      const now = { lines: world.lines.length, at: world.clock.monotonic() };
      if (now.lines === seen.lines && now.at - seen.at < UNASKED_MS && store.operations.get(name) === latest) return;
      seen = now;
      ask((checker, moment) => checker.check?.(moment));
    },
    finish: () => ask((checker, moment) => checker.end?.(moment)),
  };
}
