import { describe, expect, it } from 'vitest';
import { journeyOf } from '../journeys/draw.ts';
import { journey as written } from '../journeys/found.ts';
import { reportOf, travel } from '../journeys/travel.ts';

// The seeds draw short journeys on one node. Choose others when the draw changes.
describe('a randomly generated journey', () => {
  it.each([48, 97])('passes in a directory: seed %i', async (seed) => {
    const journey = journeyOf(seed);
    const outcome = await travel(journey);

    expect(outcome.violation, reportOf(journey, outcome)).toBeUndefined();
  });

  it('ends with the controller as it does in a directory', async () => {
    const journey = journeyOf(69, 'controller');
    const outcome = await travel(journey);

    expect(outcome.violation, reportOf(journey, outcome)).toBeUndefined();
    expect(outcome.story).toContain('--- the same journey in a directory');
  });
});

const TOKEN = { do: 'rotate', only: ['bootstrap-token'] };

describe('following the advice leads to a healthy cluster', () => {
  it.each([
    ['from a second copy of the store', [{ do: 'copy-store' }, TOKEN, { do: 'switch-store' }, { do: 'config-apply' }]],
    ['after git has put the old bundle back', [TOKEN, { do: 'revert-tracked', back: 1 }, { do: 'config-apply' }]],
    [
      'with an export as the bundle',
      [{ do: 'backup' }, { do: 'rotate', only: ['cluster-identity'] }, { do: 'use-export' }, { do: 'repeat' }],
    ],
    ['after a restore of etcd', [{ do: 'backup' }, TOKEN, { do: 'restore-etcd' }]],
  ])('%s', async (_, steps) => {
    const outcome = await travel(written(steps));

    expect(outcome.violation, reportOf(written(steps), outcome)).toBeUndefined();
    expect(outcome.decision).toBeUndefined();
  });
});
