import { describe, expect, it } from 'vitest';
import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { stopEtcd } from '../../../internal/simulator/disturbances.ts';
import { isApiServerReady, MEASURED } from '../../../internal/simulator/index.ts';
import { restartKubelet } from '../../../internal/simulator/transitions.ts';
import { brokenBy } from '../bad-config-scenarios.ts';
import { schedule } from '../harness/happenings.ts';
import { checkersFor, run } from '../harness/index.ts';
import { rotation } from '../rotation-scenarios.ts';
import { mint } from '../sample/cli-cluster.ts';
import { failuresOf } from '../verdict.ts';

/** Runs a scenario under the outcome checks, and calls `watch` four times a second until it returns true. */
async function watched(scenario, watch) {
  const beside = async (world, store) => {
    const look = () => watch(world, store) !== true && world.clock.schedule(250, look);
    look();
  };
  const checkers = checkersFor(scenario).filter((make) => make().property.startsWith('O'));
  const result = await run(scenario, { mint, checkers, beside });
  const failures = failuresOf(scenario, result).filter((text) => !text.startsWith('L1'));
  return { ...result, failures };
}

const hasSaid = (world, text) => world.lines.some(({ what }) => what.includes(text));

describe('if etcd stops on a second control plane after the abort has cured the first', () => {
  it.each([
    ['3+0', 'kube-apiserver'],
    ['3+0', 'kubelet'],
    ['5+0', 'kube-apiserver'],
  ] as const)('on %s with a broken %s, only the second is to be rebooted', async (topology, stops) => {
    const scenario = brokenBy(topology, ['etcd', 'service-account'], { machine: 'cp1', stops, by: 'keys' }, 240_000);

    const { failures, helped, end } = await watched(scenario, (world) => {
      const isCured = hasSaid(world, `cp1 ${stops} can start again`);
      if (isCured) stopEtcd(world, world.find('cp3'));
      return isCured;
    });

    expect([failures, end]).toEqual([[], 'gone']);
    expect(helped).toMatch(/^reboot cp3 \(\w+\)$/);
  });
});

it.each(['1+0', '3+0'])('on %s, an abort advises the reboot of a leader that Talos cannot ask', async (topology) => {
  const fault = { machine: 'cp1', stops: 'etcd-client', by: 'cas', needsReboot: true } as const;

  const { failures, helped, end } = await watched(brokenBy(topology, TARGETS, fault, 300_000), () => true);

  expect([failures, end]).toEqual([[], 'gone']);
  expect(helped).toBe('reboot cp1 (EtcdNotWhole)');
});

describe('a control plane whose kubelet is dead', () => {
  /** The kubelet of cp1 dies once the rotation has moved on to cp2, and returns `lateMs` after the rollback of cp1. */
  async function returning(lateMs, seed) {
    const timing = { ...MEASURED, staticPodPoll: [15_000, 20_000] };
    const happenings = [{ at: 250_000, what: 'delete' }];
    const scenario = { ...rotation('2+0', ['kubernetes-aggregator']), seed, timing, settings: {}, happenings };
    const seen = { outages: 0, podsWhileDead: new Set(), returnsAt: Number.POSITIVE_INFINITY };
    const result = await watched(scenario, (world) => {
      const [cp1, cp2] = world.planes();
      const now = world.clock.monotonic();
      if (!world.planes().some((plane) => isApiServerReady(world, plane))) seen.outages += 1;
      if (cp2.config !== cp2.born && seen.podsWhileDead.size === 0) cp1.kubelet.isRunning = false;
      if (cp1.kubelet.isRunning || cp1.kubelet.isStarting) return;
      seen.podsWhileDead.add(cp1.plane.apiServer.pod);
      if (hasSaid(world, '"revert-config"')) seen.returnsAt = Math.min(seen.returnsAt, now + lateMs);
      if (now >= seen.returnsAt) restartKubelet(world, cp1);
    });
    return { ...result, ...seen };
  }

  it.each([1, 2, 3])('gets its new API server before the other changes, however late (seed %i)', async (seed) => {
    const { failures, end, outages, podsWhileDead } = await returning(190_000 + seed * 1_700, seed);

    expect([failures, end, outages]).toEqual([[], 'gone', 0]);
    expect(podsWhileDead.size).toBe(1);
  });
});

describe('a node that cannot save its rollback', () => {
  /** Fills the STATE partition of cp1 once it has saved a config of `stage`, and then aborts. */
  async function aborted(targets, stage) {
    const scenario = { ...rotation('3+0', targets), operator: 'none' };
    let saved: string | undefined;
    return watched(scenario, (world, store) => {
      const cp1 = world.find('cp1');
      const [operation] = store.operations.values();
      if (operation?.status.stage !== stage) saved = cp1.persistent;
      if (cp1.persistent === saved) return false;
      cp1.isStateFull = true;
      schedule(world, store, operation.metadata.name, [{ at: 0, what: 'delete' }]);
      return true;
    });
  }

  it('is named at the end, if it would only trust the new CA again', async () => {
    const { failures, end, store } = await aborted(['kubernetes'], 'Accepting');

    expect([failures, end]).toEqual([[], 'gone']);
    expect(store.audit.at(-1).message).toContain('cp1 has not saved its rollback');
  });

  it('keeps the new keys and the trust of the others, if it would issue with the new CA again', async () => {
    const { failures, end, operation, world, store } = await aborted(['talos'], 'Issuing');

    expect([failures, end]).toEqual([[], 'blocked']);
    expect(operation.status.message).toMatch(/cp1 has not saved its rollback.*the new keys are kept/);
    expect(operation.status.remedies[0].description).toContain('STATE');
    expect(store.record).toBeDefined();
    expect(world.planes().map(({ taken }) => taken.talos.accepted.length)).toEqual([2, 2, 2]);
  });
});
