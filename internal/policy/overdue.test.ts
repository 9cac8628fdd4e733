import { expect, it } from 'vitest';
import { HOUR, PolicyWorld } from '../../test/builders/policy.ts';
import { whyOverdue } from './overdue.ts';

const WEEK = 168 * HOUR;

function aWorld(): [PolicyWorld, () => (string | undefined)[]] {
  const world = new PolicyWorld({ rollout: { canary: 'canary', soak: '2d' } }, ['a', 'canary']);
  world.step();
  return [world, () => world.policy.status.clusters.map((entry) => whyOverdue(world.policy, entry, world.now))];
}

it('is overdue as soon as it falls due while the cluster or its canary is not Ready, unless it is suspended', () => {
  const [world, overdue] = aWorld();
  world.setReady('canary', 'False');
  world.cluster('canary').status.conditions[0].message = 'cp2 is off';
  world.step(WEEK - 1);
  expect(overdue()).toEqual([undefined, undefined]);

  world.step(2);
  expect(overdue()).toEqual([
    'a due rotation waits for the canary canary (cp2 is off)',
    'a due rotation waits for the cluster (cp2 is off)',
  ]);

  world.edit({ suspend: true });
  expect(overdue()).toEqual([undefined, undefined]);
});

it('is overdue after a day of any other wait', () => {
  const [world, overdue] = aWorld();
  world.step(WEEK);
  world.complete('canary');
  world.step(23 * HOUR);
  expect(overdue()).toEqual([undefined, undefined]);

  world.step(HOUR);
  expect(overdue()).toEqual([expect.stringMatching(/^the canary canary soaks until/), undefined]);
});

it('is overdue if no controller updates the status', () => {
  const [world, overdue] = aWorld();
  world.now += 2 * WEEK;

  expect(overdue()).toEqual(['no controller has started it', 'no controller has started it']);
});
