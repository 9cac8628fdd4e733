import { describe, expect, it } from 'vitest';
import { importsOf, readSources, withoutComments } from './sources.ts';

const FOLDER = 'test/simulation/harness/outcomes/';

/**
 * The harness files that a simulation's outcome check may import. They show only what Ichor sent and stored, and what is
 * the owner's, whereas the other files would reveal the scenario or its injected faults.
 */
const ALLOWED = ['call-log', 'wire', 'store', 'foreign-cordon', 'third-ca'].map(
  (name) => `test/simulation/ports/${name}.ts`,
);

/**
 * Identifiers that outcome checks must not use, because they reveal who caused a fault. One is `lines`, the
 * simulation's trace, which lists every injected event.
 */
const BLAME = /\b(scenario|happenings?|happened|ambush|budget|needsBudget|fired|faults|isDamaged|lines)\b/g;

describe.each(readSources(['test/simulation/applications/checks/']))('the application check $path', (source) => {
  it("imports only the world and the API's types, and so knows neither the mishap nor Ichor's reasoning", () => {
    const allowed = /^(api|test\/simulation\/applications\/(checks|world))\//;

    expect(importsOf(source).filter((path) => !allowed.test(path))).toEqual([]);
  });
});

describe.each(readSources([FOLDER]))('the simulation check $path', (source) => {
  it('imports no module that knows the simulated scenario or its faults', () => {
    const ofTests = importsOf(source).filter((path) => path.startsWith('test/'));

    expect(ofTests.filter((path) => !path.startsWith(FOLDER) && !ALLOWED.includes(path))).toEqual([]);
  });

  it('uses no identifier that would reveal who caused a fault', () => {
    expect(withoutComments(source.text).match(BLAME)).toBeNull();
  });
});
