import { describe, expect, it } from 'vitest';
import { isApiServerReady } from '../../../internal/simulator/api-server-health.ts';
import { BRISK } from '../../../internal/simulator/timing.ts';
import { checkersFor, run, type Scenario } from '../harness/index.ts';
import { simulations } from '../one-world.ts';
import { OUTCOMES } from '../ports/faults.ts';
import { failuresOf } from '../verdict.ts';

const simulate = simulations();

function oneAtATime() {
  return {
    property: 'one API server at a time',
    check({ world }) {
      const down = world.planes().filter((each) => world.etcd.isHealthy(each) && !isApiServerReady(world, each));
      return down.length > 1 ? `${down.map(({ name }) => name)} are down` : undefined;
    },
  };
}

async function rotate(overrides: Partial<Scenario>) {
  const scenario: Scenario = {
    seed: 1,
    controlPlanes: 3,
    workers: 0,
    targets: ['kubernetes-aggregator'],
    timing: BRISK,
    settings: { aggregatorSettleMs: 1_000, authenticationWatchMs: 1_000 },
    ...overrides,
  };
  const result = await run(scenario, { mint: simulate.mint(), checkers: [...checkersFor(scenario), oneAtATime] });
  expect(failuresOf(scenario, result)).toEqual([]);
  const effects = result.store.audit.filter(({ phase }) => phase === 'before');
  /** The actions that directly follow a stop of kube-apiserver on the same node. */
  const stoppedFor = effects
    .filter(({ machine }, at) => effects[at - 1]?.effect === 'stop-api-server' && effects[at - 1].machine === machine)
    .map(({ effect }) => effect);
  return { ...result, effects, stoppedFor };
}

describe('a rotation', () => {
  it('stops kube-apiserver before every apply that replaces it, so that it leaves the Service first', async () => {
    const { stoppedFor, store } = await rotate({});

    expect(stoppedFor.filter((effect) => effect === 'apply-config')).toHaveLength(9);
    const stops = store.audit.filter(({ effect, phase }) => effect === 'stop-api-server' && phase === 'after');
    expect(stops.filter(({ message }) => !message.endsWith('has left the Service'))).toEqual([]);
  });

  it('stops kube-apiserver before every reboot, but not before an apply that restarts nothing', async () => {
    expect((await rotate({ targets: ['etcd'] })).stoppedFor).toEqual(Array(6).fill('reboot'));
  });

  it('stops kube-apiserver before each config revert when it is aborted', async () => {
    const { stoppedFor, effects, end } = await rotate({ happenings: [{ at: 8_000, what: 'delete' }] });

    const reverts = effects.filter(({ effect }) => effect === 'revert-config');
    expect([end, reverts.length > 0]).toEqual(['gone', true]);
    expect(stoppedFor.filter((effect) => effect === 'revert-config')).toHaveLength(reverts.length);
  });

  it('does not stop kube-apiserver on a cluster with a single control plane', async () => {
    expect((await rotate({ controlPlanes: 1, targets: ['etcd', 'kubernetes-aggregator'] })).stoppedFor).toEqual([]);
  });

  it('does not mistake a container restart in the old kube-apiserver pod for the new pod', async () => {
    // With this timing, mistaking the restarted container for the new pod would stop the next node's API server just as
    // this node's pod is replaced.
    const timing = { ...BRISK, apiServerExit: [500, 500], staticPodPoll: [8_000, 8_000] } as const;

    expect((await rotate({ timing })).end).toBe('done');
  });

  it('does not stop kube-apiserver if Talos answers so slowly that the stop would follow the apply', async () => {
    const slow = { what: 'talos-view', is: 'slow', call: 'containers', at: 0, forMs: 1_200_000, share: 1 };
    const { calls, end } = await rotate({ happenings: [slow] });

    expect([end, calls.filter((call) => call.startsWith('Restart kube-apiserver'))]).toEqual(['done', []]);
  });

  it('completes whatever the outcome of the call that stops kube-apiserver', async () => {
    const at = (await rotate({})).calls.findIndex((call) => call.startsWith('Restart kube-apiserver'));

    for (const outcome of OUTCOMES.filter((each) => each !== 'ok' && each !== 'conflict')) {
      const { end, fired } = await rotate({ faults: [{ at, outcome }] });
      expect([outcome, end, fired.length]).toEqual([outcome, 'done', 1]);
    }
  });
});
