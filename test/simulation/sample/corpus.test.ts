import { describe, expect, it } from 'vitest';
import { expectNoWorse } from '../applications/corpus/expect-no-worse.ts';
import { nextRecord, type Result, worseThan } from '../applications/corpus/result.ts';
import { CORPUS, readResults } from '../applications/corpus/stored.ts';
import { LIMITS } from '../applications/limits.ts';
import { isSafetyRule } from '../applications/rules.ts';

const SAMPLE = [...CORPUS.keys().filter((name) => name.startsWith('story: ')), 'mixed-02'];

describe('the corpus', () => {
  it.each(SAMPLE)('is no worse than recorded in %s', (name) => expectNoWorse(name));

  it('has a result for each scenario', () => {
    expect([...readResults().keys()]).toEqual([...CORPUS.keys()]);
  });

  it('leaves only safety rules to the pins', () => {
    expect(Object.values(LIMITS).flatMap(({ rules }) => rules.filter((rule) => !isSafetyRule(rule)))).toEqual([]);
  });
});

describe('a result', () => {
  const recorded: Result = { ends: 'with help', blocks: ['Draining'], rules: ['W5'], outages: { alder: 100 } };

  it.each<[Partial<Result>, string[]]>([
    [{ ends: 'unaided', blocks: [], rules: [], outages: {} }, []],
    [{ outages: { alder: 115, birch: 15 } }, []],
    [{ ends: 'never' }, ['ends never, not with help']],
    [{ blocks: ['Restarting'] }, ['blocks with Restarting']],
    [{ rules: ['W1'] }, ['breaks "W1"']],
    [{ outages: { alder: 116 } }, ['alder is down for 116 s, not for 100 s']],
    [{ outages: { birch: 16 } }, ['birch is down for 16 s, not for 0 s']],
    [{ outages: { alder: 'for good' } }, ['alder is down for good, not for 100 s']],
  ])('with %j has the losses %j', (change, losses) => {
    expect(worseThan(recorded, { ...recorded, ...change })).toEqual(losses);
  });

  it('is recorded without the small losses beside its gain', () => {
    const before = { ...recorded, outages: { alder: 100, birch: 100 } };
    const { outages } = nextRecord(before, { ...before, outages: { alder: 110, birch: 20, cedar: 10 } });

    expect(outages).toEqual({ alder: 100, birch: 20 });
  });
});
