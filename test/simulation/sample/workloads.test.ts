import { describe, expect, it } from 'vitest';
import type { World } from '../../../internal/simulator/index.ts';
import { ADMISSION } from '../../../internal/simulator/kube/admission.ts';
import { BRISK } from '../../../internal/simulator/timing.ts';
import type { RunResult } from '../harness/index.ts';
import { effects, type Hooks, hookedRotations } from './hooked-rotation.ts';

const rotate = hookedRotations();

function certificateCounts({ kubernetes }: World): number[] {
  return [...new Set([...kubernetes.rootCas.values()].map((pem) => pem.split('BEGIN').length - 1))];
}

function expectNoBundle({ world }: RunResult): void {
  expect(ADMISSION.flatMap((each) => each.list(world))).toEqual([]);
  expect(world.kubernetes.bundledAt.size).toBe(0);
  expect(certificateCounts(world)).toEqual([1]);
}

describe('pods in a Kubernetes CA rotation', () => {
  it('get the old and new CA from before Issuing through Dropping, also in a namespace created at the hand-off', async () => {
    const seen: number[][] = [];
    const result = await rotate(
      {},
      {
        onAwaitingCredentials: (world) => world.kubernetes.rootCas.set('late', world.bundle.kubernetes.certificate.pem),
        onIssuing: (world) => seen.push(certificateCounts(world)),
        onDropping: (world) => seen.push(certificateCounts(world)),
      },
    );

    expect(seen).toEqual([[2], [2]]);
    expectNoBundle(result);
  });

  it('restart before Issuing under the System policy: networking, then DNS; one without a role is not listed', async () => {
    const result = await rotate({ spec: { restartWorkloads: 'System' } });

    expect(effects(result, 'restart-workload')).toEqual([
      'Accepting kube-system/DaemonSet/kube-proxy',
      'Accepting kube-system/Deployment/coredns',
    ]);
    expect(result.operation?.status.caRotation.staleWorkloads).toBeUndefined();
    expect(result.operation?.status.message).not.toContain('not restarted');
  });

  it.each([
    ['Publish', 'Accepting'],
    ['Skip', 'Issuing'],
  ] as const)('restart once under the Rolling policy (rootCaBundle: %s, stage: %s)', async (rootCaBundle, stage) => {
    const result = await rotate({ spec: { restartWorkloads: 'Rolling', rootCaBundle } });

    expect(effects(result, 'restart-workload')).toEqual([
      `${stage} kube-system/DaemonSet/kube-proxy`,
      `${stage} kube-system/Deployment/coredns`,
      `${stage} default/Deployment/web`,
    ]);
    expect(result.operation?.status.caRotation.staleWorkloads?.total ?? 0).toBe(0);
  });

  it('are evicted once each, within their disruption budget, if a Kubernetes operator undoes the restart', async () => {
    let fewest = 2;
    const undo: Hooks['onAccepting'] = (world) => {
      const { workloads } = world.kubernetes;
      const web = workloads.deployments.find(({ name }) => name === 'web') ?? expect.unreachable();
      const watch = (): void => {
        if (web.restartedAt !== undefined)
          Object.assign(web, { restartedAt: undefined, generation: web.generation + 1 });
        fewest = Math.min(fewest, workloads.healthy(world, web));
        world.clock.schedule(100, watch);
      };
      watch();
    };
    const result = await rotate({ spec: { restartWorkloads: 'Rolling' } }, { onAccepting: undo });

    const actions = result.store.audit.filter(({ phase, message }) => phase === 'before' && /^default/.test(message));
    expect(actions.map(({ message }) => /restarting it|evicts \S+/.exec(message)?.[0])).toEqual([
      'restarting it',
      'evicts web-3',
      'evicts web-4',
    ]);
    expect(fewest).toBe(1);
    expect(result.operation?.status.caRotation.staleWorkloads?.total ?? 0).toBe(0);
  });

  it.each([
    ['fills every node', 2, 2],
    ['also has a replica that is always Pending', 3, 3],
  ])(
    'are evicted once each, without a rollout, if a Deployment with a host port %s',
    async (_what, replicas, evictions) => {
      let fewest = 2;
      const crowd: Hooks['onAccepting'] = (world) => {
        const { workloads } = world.kubernetes;
        const web = workloads.deployments.find(({ name }) => name === 'web') ?? expect.unreachable();
        Object.assign(web, { hostPort: true, replicas });
        workloads.control(world);
        for (const pod of workloads.pods.filter(({ node }) => node === undefined)) pod.startedAt -= 3_600_000;
        const watch = (): void => {
          fewest = Math.min(fewest, workloads.healthy(world, web));
          world.clock.schedule(100, watch);
        };
        watch();
      };
      const result = await rotate({ spec: { restartWorkloads: 'Rolling' } }, { onAccepting: crowd });

      const { pods, deployments } = result.world.kubernetes.workloads;
      expect([result.end, fewest]).toEqual(['done', 1]);
      expect(result.calls.filter((call) => call.includes('eviction'))).toHaveLength(evictions);
      expect(deployments.find(({ name }) => name === 'web')?.restartedAt).toBeUndefined();
      expect(
        pods.filter(({ app, annotations }) => app === 'web' && annotations?.['kubectl.kubernetes.io/restartedAt']),
      ).toHaveLength(replicas);
      expect(result.operation?.status.caRotation.staleWorkloads?.total ?? 0).toBe(0);
    },
  );

  it('block Issuing under the Wait policy until their owners have restarted them all', async () => {
    let waiting: unknown;
    const result = await rotate(
      { spec: { restartWorkloads: 'Wait' } },
      {
        onAwaitingCredentials: ({ clock, kubernetes: { workloads } }, store) =>
          clock.schedule(200_000, () => {
            waiting = store.operations.get('rotate')?.status;
            const now = Math.floor(clock.now() / 1_000) * 1_000;
            workloads.daemonsRestartedAt = now;
            for (const deployment of workloads.deployments) deployment.restartedAt = now;
          }),
      },
    );

    expect(waiting).toMatchObject({ stage: 'AwaitingCredentials', reason: 'AwaitingWorkloadRestarts' });
    expect(effects(result, 'restart-workload')).toEqual([]);
    expect(result.operation?.status.caRotation.staleWorkloads?.total).toBe(0);
  });

  it.each(['AwaitingCredentials', 'Issuing', 'Dropping'] as const)(
    'no longer get the root CA bundle if rootCaBundle is set to Skip in %s',
    async (stage) => {
      const skip: Hooks[keyof Hooks] = (_world, store) =>
        store.edit('rotate', (each) => ({ ...each, spec: { ...each.spec, rootCaBundle: 'Skip' } }));

      expectNoBundle(await rotate({}, { [`on${stage}`]: skip }));
    },
  );

  it.each([
    ['abandoned', [{ what: 'delete', at: 5_000 }]],
    ['completed', []],
  ] as const)(
    'are left with no admission policy after a rotation is %s, whichever call is interrupted',
    async (_end, happenings) => {
      const { calls } = await rotate({ happenings });
      const changes = [...calls.keys()].filter((at) => calls[at]?.includes('admissionregistration'));

      expect(changes).toHaveLength(4);
      for (const at of changes) {
        for (const outcome of ['crash-after', 'late'] as const)
          expectNoBundle(await rotate({ happenings, faults: [{ at, outcome }] }));
      }
    },
  );
});

describe('a CA rotation', () => {
  it.each([
    [0, 'Auto', 0],
    [0, 'Always', 2],
    [1, 'Auto', 2],
    [1, 'Never', 0],
  ] as const)('cordons as the drain mode requires (%i workers, mode %s: %i cordons)', async (workers, drain, times) => {
    const result = await rotate({ workers, targets: ['etcd'], spec: { drain } });

    expect(effects(result, 'cordon')).toHaveLength(times);
    expect(effects(result, 'reboot')).toHaveLength(2);
  });

  it('runs on two control planes if it needs no reboot', async () => {
    expect((await rotate({ controlPlanes: 2, targets: ['talos', 'kubernetes', 'kubernetes-aggregator'] })).end).toBe(
      'done',
    );
  });

  it('restarts the kubelet once in each stage, and only if Talos does not restart it', async () => {
    const timing = { ...BRISK, staticPodPoll: [10_000, 10_000] } as const;

    expect(effects(await rotate({ timing, targets: ['kubernetes-aggregator'] }), 'restart-kubelet')).toEqual([
      'Accepting cp1',
      'Issuing cp1',
      'Dropping cp1',
    ]);
    expect(effects(await rotate({ timing }), 'restart-kubelet')).toEqual([]);
  });

  it('takes no longer with a settle time of 60 s than of 5 s, because the wait overlaps with the reboots', async () => {
    const scenario = { controlPlanes: 3, workers: 0, targets: ['etcd', 'kubernetes-aggregator'], timing: {} } as const;
    const short = await rotate({ ...scenario, settings: { aggregatorSettleMs: 5_000, authenticationWatchMs: 5_000 } });
    const long = await rotate({ ...scenario, settings: { aggregatorSettleMs: 60_000, authenticationWatchMs: 60_000 } });

    expect(long.took).toBe(short.took);
  });
});
