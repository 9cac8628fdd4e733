import { describe, expect, it } from 'vitest';
import type { TestModule } from 'vitest/node';
import { countTotals } from './totals-reporter.ts';

/** A fake test module with tests in these states, and the given numbers of module and suite errors. */
function aModule(states: readonly string[], errors: { own?: number; suites?: readonly number[] } = {}): TestModule {
  const some = (count: number) => Array.from({ length: count }, () => new Error('broken'));
  const module = {
    errors: () => some(errors.own ?? 0),
    children: {
      allTests: () => states.map((state) => ({ result: () => ({ state }) })),
      allSuites: () => (errors.suites ?? []).map((count) => ({ errors: () => some(count) })),
    },
  };
  return module as unknown as TestModule;
}

describe('the totals of a run', () => {
  it('count the tests of all modules by result', () => {
    const modules = [aModule(['passed', 'failed']), aModule(['passed', 'skipped', 'pending'])];

    expect(countTotals(modules, 0)).toEqual({ passed: 2, failed: 1, skipped: 2 });
  });

  it('count a failed suite set-up as a failure, although its tests are only skipped', () => {
    expect(countTotals([aModule(['skipped', 'skipped'], { suites: [1, 0] })], 0)).toEqual({
      passed: 0,
      failed: 1,
      skipped: 2,
    });
  });

  it('count a module that fails to load and unhandled errors as failures', () => {
    expect(countTotals([aModule([], { own: 1 })], 2)).toEqual({ passed: 0, failed: 3, skipped: 0 });
  });
});
