import { describe, expect, it } from 'vitest';
import { createMint } from '../../internal/simulator/index.ts';
import { type EnumerateOptions, enumerateShard } from './enumerate.ts';
import { COMPLETE, enumeration, partsOf } from './enumeration.ts';
import { run, type Scenario } from './harness/index.ts';
import { plain, TARGET_SETS } from './scenarios.ts';

describe('the fault enumeration', () => {
  it('assigns each fault plan to exactly one shard, and generates the same plans for the same seed', async () => {
    const mint = await createMint(2);
    const parts = [{ topology: '1+0', share: 0.05, of: 'calls', targets: [['talos'], ['etcd']] }] as const;
    async function plansOf(index: number, of: number): Promise<string[]> {
      const plans: string[] = [];
      for await (const scenario of enumeration(parts, { mint, seed: 1, shard: { index, of } }))
        plans.push(JSON.stringify(scenario));
      return plans;
    }

    const whole = await plansOf(0, 1);
    const halves = [...(await plansOf(0, 2)), ...(await plansOf(1, 2))];

    expect(whole.length).toBeGreaterThan(10);
    expect(halves.toSorted()).toEqual(whole.toSorted());
  });

  it('plans a takeover by another process at every call of a run', async () => {
    const mint = await createMint(2);
    const parts = [{ topology: '1+0', share: 1, of: 'calls', targets: [['etcd']] }] as const;
    const scenarios: Scenario[] = [];
    for await (const each of enumeration(parts, { mint, seed: 1, shard: { index: 0, of: 1 } })) {
      if (each.faults?.[0]?.outcome === 'taken-over') scenarios.push(each);
    }

    const [{ faults: _, ...world } = plain('1+0', ['etcd'])] = scenarios;
    const { calls } = await run(world, { mint, checkers: [] });
    expect(scenarios.map(({ faults }) => faults?.[0]?.at)).toEqual([...calls.keys()]);
  });

  it('selects every fault plan for a topology in --topology, including those with faults at two reboots', () => {
    const targets = TARGET_SETS;
    expect(partsOf('1+1,5+0')).toEqual([
      { topology: '1+1', share: 1, of: 'calls', targets },
      { topology: '5+0', share: 1, of: 'calls', targets },
      { topology: '5+0', share: 1, of: 'reboots', targets: [['etcd']] },
    ]);
    expect(partsOf('3+0').map(({ of }) => of)).toEqual(['calls', 'reboots', 'keys', 'reverts']);
    expect(partsOf(undefined)).toBe(COMPLETE);
    expect(() => partsOf('1+1,2+0')).toThrow('--topology: found "2+0"; expected some of 1+0, 1+1, 3+0, 3+2, 5+0');
  });

  it('covers every set of targets with --target-sets every', () => {
    const setsOf = (sets: string) => partsOf('1+1', sets).flatMap(({ targets }) => targets ?? []);
    const names = (sets: string) => setsOf(sets).map((targets) => targets.toSorted().join());

    expect(new Set(names('every')).size).toBe(2 ** 4 - 1);
    expect(names('every')).toEqual([...names('usual'), ...names('other')]);
    expect(() => partsOf('1+1', 'some')).toThrow('--target-sets: found "some"; expected one of usual, other, every');
    expect(() => partsOf(undefined, 'every')).toThrow('--target-sets every needs --topology');
  });
});

describe('a fault enumeration that runs out of time', () => {
  const part = { topology: '1+0', share: 0.05, of: 'calls', targets: [['talos']] } as const;
  const rest = { ...part, mayEndEarly: true } as const;
  const shard = { index: 0, of: 8 };
  const scoreOf = (options: Pick<EnumerateOptions, 'seconds' | 'secondsForTheRest'>) =>
    enumerateShard({ parts: [rest, part], seed: 1, ...options }, shard);

  it('runs no more fault plans, and reports that it was cut short', async () => {
    expect(await scoreOf({ seconds: 0 })).toMatchObject({ plans: 0, isCut: true, endedEarly: false });
  });

  it('still runs the required fault plans if only the time limit for optional plans has expired', async () => {
    const whole = await scoreOf({ seconds: 600 });
    const early = await scoreOf({ seconds: 600, secondsForTheRest: 0 });

    expect(whole).toMatchObject({ isCut: false, endedEarly: false, failures: [] });
    expect(early).toMatchObject({ plans: whole.plans / 2, isCut: false, endedEarly: true, failures: [] });
  });
});
