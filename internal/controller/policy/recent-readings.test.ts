import { expect, it } from 'vitest';
import { HOUR, PolicyWorld } from '../../../test/builders/policy.ts';
import { decideOnRecentReadings } from './recent-readings.ts';

it('asks for the reading of one cluster at a time without waiting, and passes over one that is not read', async () => {
  const world = new PolicyWorld({}, ['a', 'b', 'c']);
  world.step();
  world.now += 168 * HOUR;
  const [wanted, asked] = [new Set(), new Map()];
  const client = { request: () => Promise.reject(new Error('no list of leaks')) };
  const context = {
    clock: { monotonic: () => world.now },
    demand: { want: ({ name }) => wanted.add(name) },
    management: { client },
  };
  const decide = (afterMs: number) => {
    world.now += afterMs;
    return decideOnRecentReadings(context, world, asked);
  };

  expect([await decide(0), await decide(20_000), ...wanted]).toEqual([{ waitMs: 30_000 }, { waitMs: 10_000 }, 'a']);
  expect([await decide(10_000), ...wanted]).toEqual([{ waitMs: 30_000 }, 'a', 'b']);
  world.cluster('b').status.observedAt = new Date(world.now).toISOString();

  expect(await decide(1_000)).toMatchObject({ actions: [{ kind: 'create', cluster: 'b' }] });
  expect(asked.size).toBe(0);
});
