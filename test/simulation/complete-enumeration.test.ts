import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, inject, it, vi } from 'vitest';
import type { Score } from './enumerate.ts';
import type { EnumerationEnd } from './enumeration-beside.ts';

/** The test's timeout, which is longer than the enumeration's own time limit. */
const PATIENCE_MS = 7_500_000;

describe('the complete fault enumeration', () => {
  it('violates no invariant, and injects every planned fault', { timeout: PATIENCE_MS }, async () => {
    const path = inject('enumerationEnd');
    await vi.waitFor(() => expect(existsSync(path)).toBe(true), { timeout: PATIENCE_MS, interval: 500 });

    const { code, output } = JSON.parse(readFileSync(path, 'utf8')) as EnumerationEnd;

    console.info(`enumeration: ${output.trimEnd().split('\n').at(-1)}`);
    expect(code, output).toBe(0);
    const { plans, fired, endedEarly } = JSON.parse(output) as Pick<Score, 'plans' | 'fired' | 'endedEarly'>;
    expect(endedEarly).toBeFalsy();
    expect(plans).toBeGreaterThan(300);
    expect(fired).toBeGreaterThan(2_000);
  });
});
