import { describe, expect, it } from 'vitest';
import type { FaultName } from '../../../internal/lab/fault-names.ts';
import { createFaults, LAB_FAULTS } from '../../../internal/lab/faults.ts';
import { aCluster, CHECK, exited } from '../sample/cli-cluster.ts';
import { aManagedCluster } from '../sample/managed-cluster.ts';

interface Sickness {
  /** The node and the component, in the plan's refusal and in the status's only finding. */
  readonly names: RegExp;
  readonly kind: string;
  readonly next: RegExp;
}

const AWAY: Sickness = { names: /cp2 .*(unreachable|timeout|Talos API)/, kind: 'Unreadable', next: /cp2 reachable/ };

const EXPECTED: Record<FaultName, Sickness | 'healthy'> = {
  'power-loss': AWAY,
  'cut-off': AWAY,
  'etcd-stop': { names: /etcd on cp2 is not running/, kind: 'NotReady', next: /^Check etcd on cp2/ },
  // Without sockets, a frozen API server fails its readiness check instead of hanging.
  'frozen-apiserver': {
    names: /kube-apiserver on cp2|cp2 has an API server/,
    kind: 'NotReady',
    next: /kube-apiserver on cp2/,
  },
  'kubelet-stop': { names: /cp2.* Ready/, kind: 'NotReady', next: /^Make cp2 Ready/ },
  alarm: { names: /etcd on cp1 reports NOSPACE/, kind: 'NotReady', next: /alarm disarm/ },
  'foreign-edit': 'healthy',
  'full-budget': 'healthy',
  'cut-etcd': 'healthy',
  'move-leader': 'healthy',
};

describe('the status outside an operation', () => {
  it.each(LAB_FAULTS)('agrees with the plan under the fault $name', async ({ name, concerns }) => {
    const { world, ichor, sleep } = await aCluster(3);
    const [faults, expected] = [createFaults(world), EXPECTED[name]];
    faults.start(name, concerns === 'cluster' ? undefined : 'cp2');
    await sleep(60_000);

    const plan = await ichor('cluster rotate-ca --dry-run');
    const refusal = /cannot start.*/.exec(plan.stdout + plan.stderr)?.[0];
    const { findings, next } = JSON.parse((await ichor(CHECK)).stdout);
    if (expected === 'healthy') {
      expect({ code: plan.code, refusal, findings }).toEqual({ code: 0, refusal: undefined, findings: [] });
      return;
    }
    expect(refusal).toMatch(expected.names);
    expect(findings).toMatchObject([{ kind: expected.kind, message: expect.stringMatching(expected.names) }]);
    expect(next.description).toMatch(expected.next);
    expect((await ichor('cluster status')).stdout).not.toMatch(/is healthy|restore/);

    faults.end(name, undefined);
    await sleep(180_000);
    exited(await ichor(CHECK));
  });

  it.each([
    ['etcd, the kubelets and trustd', { closedPorts: [2379, 2380, 10_250, 50_001] }],
    ['two control planes', { firewalled: ['cp2', 'cp3'] }],
  ])('is healthy with a firewall in front of %s', async (_, firewall) => {
    const { ichor, sleep } = await aCluster(3, firewall);
    await sleep(60_000);

    expect(exited(await ichor('cluster status'))).toContain('The cluster is healthy.');
  });

  it('is healthy with a cordoned control plane', async () => {
    const { world, ichor } = await aCluster(3);
    world.find('cp2').node.unschedulable = true;

    expect(exited(await ichor('cluster status'))).toContain('The cluster is healthy, except that cp2 is cordoned.');
  });

  it('names etcd on the only control plane, although no Node can be listed', async () => {
    const { world, ichor, sleep } = await aCluster(1);
    createFaults(world).start('etcd-stop', 'cp1');
    await sleep(60_000);

    const { findings, next } = JSON.parse((await ichor(CHECK)).stdout);

    expect(findings[0]).toMatchObject({ kind: 'NotReady', message: expect.stringMatching(/^etcd on .* not running/) });
    expect(next.description).toMatch(/^Check etcd/);
  });

  it('asks for the missing control planes first if etcd has no quorum', async () => {
    const { world, ichor, sleep } = await aCluster(3);
    for (const name of ['cp2', 'cp3']) createFaults(world).start('power-loss', name);
    await sleep(60_000);

    expect(JSON.parse((await ichor(CHECK)).stdout).next.description).toMatch(/^Make \S+, \S+ reachable/);
  });

  it.each(['etcd-stop', 'frozen-apiserver'] as const)(
    'shows the node as NotReady under the fault %s',
    async (fault) => {
      const { world, ichor, sleep } = await aCluster(3);
      createFaults(world).start(fault, 'cp2');
      await sleep(60_000);

      const { stdout } = await ichor('cluster status');

      expect([...stdout.matchAll(/^cp\d +controlplane +\S+ +(\S+)/gm)].map(([, state]) => state)).toEqual([
        'Ready',
        'NotReady',
        'Ready',
      ]);
    },
  );

  it.each(['etcd-stop', 'frozen-apiserver'] as const)('holds a policy until the fault %s ends', async (fault) => {
    const { world, management, policy } = await aManagedCluster(0, 3);
    const { api, wait } = management;
    const faults = createFaults(world);
    const reasons = (kind) => api.all(kind).map(({ status }) => status.conditions[0].reason);
    faults.start(fault, 'cp2');
    await wait(400_000);
    await policy({ talosToken: { interval: '30s' } });
    await wait(60_000);

    expect(reasons('talosmachines')).toEqual(['Healthy', 'ControlPlaneUnhealthy', 'Healthy']);
    expect(reasons('talosclusters')).toEqual(['ControlPlaneUnhealthy']);
    expect(api.all('talosoperations')).toEqual([]);

    faults.end(fault, undefined);
    await wait(75_000);
    expect(api.all('talosoperations')).not.toEqual([]);
  });

  it('leaves a TalosCluster Ready, but not Healthy, under an etcd alarm', async () => {
    const { world, management } = await aManagedCluster();
    createFaults(world).start('alarm', undefined);
    await management.wait(400_000);

    const { conditions } = (await management.store.readCluster()).status;

    expect(Object.fromEntries(conditions.map(({ type, status }) => [type, status]))).toMatchObject({
      Ready: 'True',
      Healthy: 'False',
    });
  });
});
