import { isApiServerReady } from '../../../../internal/simulator/index.ts';
import { isDown } from '../budget.ts';
import type { Checker } from '../run.ts';

/** etcd elects a leader within this time. */
const ELECTION_MS = 2_000;

/**
 * Checks invariant S2: with three or more control planes, the API is never unavailable for longer than an etcd
 * election.
 */
export function apiAvailable(): Checker {
  let since: number | undefined;
  return {
    property: 'S2 an API server answers',
    check({ world }) {
      const [planes, now] = [world.planes(), world.clock.monotonic()];
      const isAny = planes.length < 3 || planes.some((machine) => isApiServerReady(world, machine));
      since = isAny ? undefined : (since ?? now);
      return now - (since ?? now) > ELECTION_MS ? `none of ${planes.length} API servers is ready` : undefined;
    },
  };
}

/** Checks invariant S2: at most one control plane is down. */
export function oneRestart(): Checker {
  return {
    property: 'S2 one control plane at a time',
    check({ world }) {
      const down = world.planes().filter((machine) => isDown(world, machine));
      return down.length > 1 ? `${down.map(({ name }) => name).join(' and ')} are both down` : undefined;
    },
  };
}

/** Checks invariant S3: etcd would keep its quorum if every connection broke now. */
export function connectionsPossible(): Checker {
  return {
    property: 'S3 etcd accepts new connections',
    check({ world }) {
      const running = world.planes().filter(({ plane }) => plane?.etcd.isRunning === true);
      for (const a of running) {
        const b = running.find((each) => !world.etcd.canDial(a, each));
        if (b !== undefined) return `a new connection between etcd on ${a.name} and ${b.name} would be refused`;
        const { plane } = a;
        if (plane?.apiServer.isRunning === true && !plane.apiServer.etcdPool.includes(plane.etcdLeaf))
          return `the API server of ${a.name} would refuse a new connection to its etcd`;
      }
      return undefined;
    },
  };
}
