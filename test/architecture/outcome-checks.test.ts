import { describe, expect, it } from 'vitest';
import { importsOf, readSources, withoutComments } from './sources.ts';

const FOLDER = 'test/simulation/harness/outcomes/';

/** What Ichor sent, and the store. Every other file of the harness knows the scenario or its faults. */
const ALLOWED = ['call-log', 'wire', 'store', 'foreign-cordon'].map((name) => `test/simulation/ports/${name}.ts`);

/** The ways to learn who caused a fault. The trace (`lines`) names every happening. */
const BLAME = /\b(scenario|happenings?|happened|ambush|budget|needsBudget|fired|faults|isDamaged|lines)\b/g;

describe.each(readSources([FOLDER]))('the outcome check $path', (source) => {
  it('imports nothing that knows the scenario', () => {
    const ofTests = importsOf(source).filter((path) => path.startsWith('test/'));

    expect(ofTests.filter((path) => !path.startsWith(FOLDER) && !ALLOWED.includes(path))).toEqual([]);
  });

  it('does not ask who caused a fault', () => {
    expect(withoutComments(source.text).match(BLAME)).toBeNull();
  });
});
