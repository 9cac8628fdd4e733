import { describe, expect, it } from 'vitest';
import { unreachableEndpoints } from '../../internal/engine/index.ts';
import { createWorld } from '../../internal/simulator/index.ts';
import { simulations } from './one-world.ts';
import { createFaultPlan, createProcess, createSimConnections, OUTCOMES } from './ports/index.ts';
import { plain } from './scenarios.ts';
import { failuresOf } from './verdict.ts';

/** The ports that Talos's firewall advice closes to hosts outside the cluster: etcd, the kubelet and trustd. */
const FIREWALL = [2379, 2380, 10_250, 50_001];

describe('a firewall that allows only the Talos and Kubernetes APIs', () => {
  const simulate = simulations();
  const everything = {
    ...plain('3+1', ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator']),
    closedPorts: FIREWALL,
  };

  it('is reported before a rotation starts, with each closed port listed', async () => {
    const world = createWorld({ ...everything, mint: simulate.mint() });
    const connections = createSimConnections(world, createProcess('plan'), createFaultPlan(world, []));
    const machines = world.machines().map((machine) => ({ ...machine, apiServerPort: machine.view.apiServerPort }));
    const closed = await unreachableEndpoints({ connections, machines, targets: everything.targets });
    const open = await unreachableEndpoints({ connections, machines, targets: ['kubernetes-aggregator'] });

    expect(closed.map(({ where }) => where.split(':')[0])).toEqual([
      ...['cp1', 'cp2', 'cp3'].map((name, at) => `trustd of ${name} (10.5.0.${at + 1}`),
      ...['cp1', 'cp2', 'cp3'].map((name, at) => `kubelet of ${name} (10.5.0.${at + 1}`),
      'kubelet of w1 (10.5.1.4',
      ...['cp1', 'cp2', 'cp3'].map((name, at) => `etcd of ${name} (10.5.0.${at + 1}`),
      ...['cp1', 'cp2', 'cp3'].map((name, at) => `etcd peers of ${name} (10.5.0.${at + 1}`),
    ]);
    expect(closed[0]?.where).toBe('trustd of cp1 (10.5.0.1:50001)');
    expect(open).toEqual([]);
  });

  it('blocks a rotation in Finalizing if unreachableEndpoints is Hold, and Ichor names the closed trustd port', async () => {
    const result = await simulate({ ...everything, spec: { unreachableEndpoints: 'Hold' } });
    const { status } = result.operation ?? {};

    expect([result.end, status?.stage, status?.reason]).toEqual(['blocked', 'Finalizing', 'ProvingRefusal']);
    expect(status?.message).toContain('trustd of cp1 (10.5.0.1:50001)');
    expect(result.violations).toEqual([]);
    expect(result.calls.filter((call) => call.startsWith('Reboot'))).toHaveLength(9);
  });

  it.each([undefined, 'Report'] as const)(
    'lets a rotation finish with six reboots and list what was verified indirectly (unreachableEndpoints: %s)',
    async (choice) => {
      const scenario = { ...everything, firewalled: ['w1'], spec: choice ? { unreachableEndpoints: choice } : {} };
      const result = await simulate(scenario);

      expect(failuresOf(scenario, result)).toEqual([]);
      expect(result.end).toBe('done');
      const { message = '' } = result.operation?.status ?? {};
      expect(message).toContain('verified indirectly, from what the nodes report: apid of w1, trustd of cp1');
      expect(message.match(/etcd of cp\d/g)).toEqual(['etcd of cp1', 'etcd of cp2', 'etcd of cp3']);
      expect(message).not.toContain('apid of cp');
      expect(result.calls.filter((call) => call.startsWith('Reboot'))).toHaveLength(6);
    },
  );

  it.each([1, 2, 3, 4, 5, 6])(
    'causes no invariant violation in a rotation with a proxied worker and failing calls (seed %i)',
    async (seed) => {
      const scenario = { ...everything, seed, firewalled: ['w1'], faultRate: 0.05, outcomes: OUTCOMES };

      expect(failuresOf(scenario, await simulate(scenario))).toEqual([]);
    },
  );
});
