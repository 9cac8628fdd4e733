import { describe, expect, it } from 'vitest';
import { countFailure, keepsFailing } from './failures.ts';

describe('failures in a row', () => {
  it('are the same failure though it counts seconds, and begin anew with another one', () => {
    const failures = { text: '', count: 0 };
    const counts = [
      'cordon on cp1: busy; it asked for 12 s more of patience',
      'cordon on cp1: busy; it asked for 10 s more of patience',
      'cordon on cp1: refused',
      'cordon on cp2: refused',
      'cordon on cp2: refused',
    ].map((message) => countFailure(failures, message));

    expect(counts).toEqual([1, 2, 1, 1, 2]);
  });

  it('are the same although every try names a new CA and a new time', () => {
    const failures = { text: '', count: 0 };

    countFailure(failures, `the new CA (${'a'.repeat(64)}) expired; it is 2026-11-05T12:00:00.000Z`);

    expect(countFailure(failures, `the new CA (${'b'.repeat(64)}) expired; it is 2026-11-05T12:00:02.000Z`)).toBe(2);
  });
});

describe('a step that fails in different ways', () => {
  const tries = (count) =>
    Array.from({ length: count }, (_, index) => [
      { reason: 'VerifyingKeys', message: 'verifying tokens' },
      { reason: 'CallFailed', message: `verify-tokens: cause ${index}` },
    ]).flat();

  it('blocks after eight failures, and only those since the last progress count', () => {
    const progress = { reason: 'StageProved', message: 'entering Issuing' };

    expect(keepsFailing({ history: tries(8) }, 'verifying tokens')).toBe(true);
    expect(keepsFailing({ history: [...tries(8), progress, ...tries(7)] }, 'verifying tokens')).toBe(false);
  });
});
