import { describe, expect, it } from 'vitest';
import { isListening } from '../../../internal/simulator/api-server-health.ts';
import { stopApiServer } from '../../../internal/simulator/api-server-stop.ts';
import { containersOf } from '../../../internal/simulator/talos-answers.ts';
import { beginReboot, powerOff, restartKubelet } from '../../../internal/simulator/transitions.ts';
import { virtualIpHolder } from '../../../internal/simulator/virtual-ip.ts';
import { createWorld } from '../../../internal/simulator/world.ts';
import { checkersFor, run } from '../harness/index.ts';
import { simulations } from '../one-world.ts';
import { brisk } from '../scenarios.ts';
import { failuresOf } from '../verdict.ts';

const { mint } = simulations();

describe("the simulator's virtual IP", () => {
  const stop = (world, node) =>
    stopApiServer(world, node, containersOf(node).find(({ name }) => name === 'kube-apiserver').id);

  it.each([
    ['stays when the API server stops', stop, 10, 'cp1'],
    ['moves when the kubelet restarts', restartKubelet, 3, 'cp2'],
    ['moves when a reboot begins', beginReboot, 0, 'cp2'],
    ['is lost with the power', (world, node) => powerOff(world, node, undefined), 50, undefined],
    ['returns when the lease has expired', (world, node) => powerOff(world, node, undefined), 65, 'cp2'],
  ])('is held by the expected node after a disruption: it %s', async (_name, disturb, seconds, holder) => {
    const world = createWorld({ seed: 1, controlPlanes: 3, workers: 0, virtualIp: true, mint: mint() });

    disturb(world, virtualIpHolder(world));
    await world.clock.run(world.clock.sleep(seconds * 1_000));

    expect(virtualIpHolder(world)?.name).toBe(holder);
  });
});

function served() {
  return {
    property: 'the virtual IP leads to an API server',
    check({ world }) {
      const holder = virtualIpHolder(world);
      return holder && isListening(world, holder) ? undefined : `it is on ${holder?.name}`;
    },
  };
}

async function rotate(targets, more = {}, checkers = [served]) {
  const settings = { aggregatorSettleMs: 1_000, authenticationWatchMs: 1_000 };
  const scenario = brisk('3+0', targets, { virtualIp: true, settings, ...more });
  const result = await run(scenario, { mint: mint(), checkers: [...checkersFor(scenario), ...checkers] });
  expect(failuresOf(scenario, result)).toEqual([]);
  const effects = result.store.audit.filter(({ phase }) => phase === 'before');
  return { ...result, effects, moves: effects.filter(({ message }) => message.includes('virtual IP')).length };
}

describe('a rotation on a cluster with a virtual IP', () => {
  it('moves the IP away before an apply stops the API server, once in each rollout', async () => {
    expect(await rotate(['kubernetes-aggregator'], { shape: 'legacy' })).toMatchObject({ end: 'done', moves: 3 });
  });

  it('moves the IP away before a reboot, and before an apply that restarts the kubelet', async () => {
    expect((await rotate(['kubernetes', 'etcd'])).end).toBe('done');
  });

  it("stops no other node's API server until clients have had 30 s to reconnect after a move", async () => {
    const { effects } = await rotate(['etcd', 'kubernetes-aggregator']);

    const gaps = effects.flatMap(({ message, machine, time }, at) => {
      const stop = effects.slice(at).find((each) => each.effect === 'stop-api-server' && each.machine !== machine);
      return stop && message.includes('virtual IP') ? Date.parse(stop.time) - Date.parse(time) : [];
    });
    expect(gaps.length).toBeGreaterThan(2);
    expect(Math.min(...gaps)).toBeGreaterThan(30_000);
  });

  it('moves the IP away before an abort reverts a config', async () => {
    const { end, effects, moves } = await rotate(['kubernetes-aggregator'], {
      happenings: [{ at: 20_000, what: 'delete' }],
    });

    expect([end, moves > 1, effects.some(({ effect }) => effect === 'revert-config')]).toEqual(['gone', true, true]);
  });

  it('completes even if the kubelet restart that should move the IP is refused', async () => {
    const { world } = await rotate(['kubernetes-aggregator']);
    const moved = world.lines.findIndex(({ what }) => what.startsWith('the virtual IP moves'));
    const call = world.lines.slice(0, moved).findLast(({ what }) => what.includes('ServiceRestart')).what;
    const faults = [{ at: Number(call.split(' ')[1]), outcome: 'refused' }];

    expect((await rotate(['kubernetes-aggregator'], { faults }, [])).end).toBe('done');
  });
});

describe('a Kubernetes CA rotation with serverTLSBootstrap on the kubelets', () => {
  it('restarts no kubelet to move the virtual IP while Talos has no static pod status', async () => {
    const { end, effects } = await rotate(['kubernetes'], { serverTlsBootstrap: true }, []);

    const moves = effects.filter(({ message }) => message.includes('virtual IP')).map(({ stage }) => stage);
    expect([end, moves]).toEqual(['done', ['Accepting', 'Issuing']]);
  });
});

describe('a rotation on a cluster whose endpoint is the address of one control plane', () => {
  it.each([2, 3])('always leaves one of %i API servers that has been ready for 40 s', async (controlPlanes) => {
    const settled = () => ({
      property: 'KubePrism has an upstream',
      check({ world }) {
        const hasReturned = (node) =>
          isListening(world, node) &&
          (node.plane.apiServer.instance === 1 || world.clock.monotonic() - node.plane.apiServer.readyAt >= 40_000);
        return world.planes().some(hasReturned) ? undefined : 'none has';
      },
    });
    const cluster = { controlPlanes, virtualIp: false, endpoint: 'https://10.5.0.1:6443' };

    expect((await rotate(['kubernetes-aggregator'], cluster, [settled])).end).toBe('done');
  });
});
