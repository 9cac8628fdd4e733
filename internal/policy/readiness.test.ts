import { describe, expect, it } from 'vitest';
import { HOUR, PolicyWorld } from '../../test/builders/policy.ts';

const WEEK = 168 * HOUR;
const FAULT = 'ControlPlaneUnhealthy';

/** A fleet in which only `a` has a leaked secret. */
function aFleet(rollout = {}, names = ['a', 'b']): PolicyWorld {
  const world = new PolicyWorld({ rollout: { maxParallel: 3, ...rollout } }, names);
  world.step();
  world.cluster('a').status.findings = [{ kind: 'Exposed', message: 'the leaked etcd-encryption on cp1' }];
  return world;
}

it.each([
  [FAULT, ['create a']],
  ['MachinesNotReady', []],
])('starts, on clusters that are not Ready for the reason %s: %j', (reason, started) => {
  const world = aFleet();
  for (const name of ['a', 'b']) world.setReady(name, 'False', reason);

  expect([world.step(WEEK), world.status('b')?.reason]).toEqual([started, 'ClusterNotReady']);
});

describe('an unhealthy etcd member or API server on the canary', () => {
  const withCanary = () => aFleet({ canary: 'canary', soak: '2h' }, ['a', 'b', 'canary']);

  it('holds only the clusters without a leak, if it keeps the canary from rotating', () => {
    const world = withCanary();
    world.setReady('canary', 'False', FAULT);

    expect([world.step(WEEK), world.status('b')?.reason]).toEqual([['create a'], 'WaitingForCanary']);
  });

  it.each(['False', 'True'] as const)('does not lengthen the soak of a cluster with a leak (Ready: %s)', (ready) => {
    const world = withCanary();
    world.step(WEEK);
    world.complete('canary');
    world.setReady('canary', 'False', FAULT);
    expect(world.step(HOUR)).toEqual([]);
    world.setReady('canary', ready, ready === 'True' ? 'Healthy' : FAULT);

    expect([world.step(HOUR - 1), world.step(1)]).toEqual([[], ['create a']]);
  });

  it('differs from a node that is down, which holds every cluster', () => {
    const world = withCanary();
    world.step(WEEK);
    world.complete('canary');
    world.setReady('canary', 'False', 'MachinesNotReady');

    expect(world.step(3 * HOUR)).toEqual([]);
  });
});
