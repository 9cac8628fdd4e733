import { expect, it } from 'vitest';
import { outcomeOf } from './outcome.ts';
import { countBefore, doubtOf } from './shortfall.ts';

const BEGAN = Date.parse('2027-01-01T09:00:00Z');
const ENDED = BEGAN + 1_200_000;
const NOW = ENDED + 10_000;
const operation = {
  metadata: { creationTimestamp: new Date(BEGAN).toISOString() },
  status: { completedAt: new Date(ENDED).toISOString() },
};
const trouble = (kind: string) => ({ kind, since: BEGAN, text: `is ${kind}` });

it.each([
  ['finds no node', { trouble: trouble('unschedulable') }, ['Unknown', undefined]],
  ['cannot pull its image', { trouble: trouble('failing') }, ['Unknown', undefined]],
  ['has no container yet', { trouble: trouble('unready') }, ['Unknown', true]],
  ['has only just started', { trouble: trouble('unready'), idleSince: NOW - 50_000 }, ['Unknown', true]],
  ['is a standby', { trouble: trouble('unready'), idleSince: NOW - 100_000 }, ['Working', undefined]],
  [
    'found no node before the operation',
    { trouble: trouble('unschedulable'), createdAt: BEGAN - 1 },
    ['Working', undefined],
  ],
  ['is ready', {}, ['Working', undefined]],
])('judges a workload that has reached its count, and has another pod that %s', (_what, other, expected) => {
  const pods = [
    { name: 'a', createdAt: BEGAN, startMs: 60_000 },
    { name: 'b', createdAt: BEGAN + 60_000, ...other },
  ];
  const record = { owner: 'apps/StatefulSet/db', action: 'Drained', readyBefore: 1 };
  const state = { record, oldPods: [], doubt: doubtOf({ operation, now: NOW }, pods) };

  const { outcome, isPending, isFailing } = outcomeOf(state, { now: NOW, completedAt: ENDED, log: undefined });

  expect([outcome, isPending, isFailing]).toEqual([...expected, undefined]);
});

it.each([
  ['has been ready all along', BEGAN - 1, {}, 2],
  ['has taken over', BEGAN + 60_000, {}, 1],
  ['has been ready all along, and the other never was', BEGAN - 1, { idleSince: BEGAN }, 1],
])('infers the earlier count of two pods, of which the ready one %s', (_what, readySince, other, expected) => {
  const old = { createdAt: BEGAN - 3_600_000, isOld: true };
  const pods = [
    { ...old, name: 'a', readySince },
    { ...old, name: 'b', trouble: { ...trouble('unready'), since: BEGAN + 60_000 }, ...other },
  ];
  const assessment = { operation: { ...operation, status: { caRotation: {} } }, now: NOW };

  expect(countBefore(assessment, undefined, pods)).toBe(expected);
});
