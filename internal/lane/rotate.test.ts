import { expect, it } from 'vitest';
import { aLane } from '../../test/builders/lane.ts';
import { createChecks } from './checks.ts';
import { checkEnd } from './rotate.ts';

async function checked(allUnready: number, controlPlanes: number) {
  const { context } = aLane(async () => 0);
  const readings = { ...context.readings, etcdMembers: async () => ['a', 'b', 'c'].slice(0, controlPlanes) };
  const checks = createChecks();
  const rotated = { code: 0, output: '', trail: [], watched: { allUnready, longestUnreadyMs: {} } };
  await checkEnd({ ...context, readings, machines: context.machines.slice(0, controlPlanes) }, checks, rotated);
  return { check: checks.list.find(({ what }) => what.includes('at all times')), figures: checks.figures };
}

it.each([
  [0, true, 'no outage'],
  [1, false, '1 outage'],
  [2, false, '2 outages'],
])('words %i outages of the Kubernetes API', async (count, ok, found) => {
  expect((await checked(count, 3)).check).toMatchObject({ ok, found });
});

it('does not claim that the only API server was always ready', async () => {
  expect(await checked(3, 1)).toMatchObject({ check: undefined, figures: { 'outages of the only API server': 3 } });
});
