import { expect, it } from 'vitest';
import { Tally } from './tally.ts';

const LIMITS = { 'a lost request': { meets: (failure: string) => failure.startsWith('L1') } };

it('counts the runs that only meet a known limit apart', () => {
  const tally = new Tally(LIMITS);

  expect([tally.add(1, []), tally.add(2, ['L1 cp1', 'L1 cp2']), tally.add(3, ['L1 cp1'])]).toEqual([[], [], []]);
  expect(tally.failed).toBe(0);
  expect(tally.lines()).toEqual(['known limit, 2 × a lost request (seed 2, 3)']);
});

it('fails a run that has another failure beside a known limit', () => {
  const tally = new Tally(LIMITS);

  expect(tally.add(1, ['L1 cp1', 'O1 key'])).toEqual(['O1 key']);
  expect(tally.failed).toBe(1);
});
