import { describe, expect, it } from 'vitest';
import { journey as written } from '../journeys/found.ts';
import { reportOf, travel } from '../journeys/travel.ts';

const TOKEN = { do: 'rotate', only: ['bootstrap-token'] };

describe("following Ichor's advice leads to a healthy cluster", () => {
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

it.each(['own-rules', 'in-git'] as const)('a rotation leaves git no key to stage (folder: %s)', async (folder) => {
  const journey = { ...written([{ do: 'rotate', only: ['talos'], stop: 'hand-off' }]), folder };

  const outcome = await travel(journey);

  expect(outcome.violation, reportOf(journey, outcome)).toBeUndefined();
});
