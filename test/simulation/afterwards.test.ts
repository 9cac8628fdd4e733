import { describe, expect, it } from 'vitest';
import { CA_TARGETS } from '../../api/v1alpha1/index.ts';
import { driftOf } from '../../internal/operations/status/drift.ts';
import { BRISK } from '../../internal/simulator/index.ts';
import { createOnlooker, type Happening, type RunResult, type Scenario } from './harness/index.ts';
import { simulations } from './one-world.ts';
import { createFaultPlan } from './ports/index.ts';
import { plain } from './scenarios.ts';
import { failuresOf } from './verdict.ts';

/** The drift that `ichor cluster status` reports for the cluster after a run. */
async function driftIn({ world, store }: RunResult): Promise<string[]> {
  const draft = store.create('draft', { caRotation: { targets: [...CA_TARGETS] } });
  return driftOf(await createOnlooker(world, store, createFaultPlan(world, []))(draft)).map(({ line }) => line);
}

const aRotation = (targets: Scenario['targets'], afterwards: readonly Happening[]): Scenario => ({
  ...plain('3+1', targets),
  timing: BRISK,
  settings: { aggregatorSettleMs: 20_000, authenticationWatchMs: 20_000 },
  afterwards,
});

describe('after a finished rotation', () => {
  const simulate = simulations();

  it.each([
    ['talos', 'cp2'],
    ['talos', 'w1'],
    ['kubernetes', 'cp3'],
    ['kubernetes', 'w1'],
    ['etcd', 'cp1'],
    ['kubernetes-aggregator', 'cp2'],
  ] as const)('an old %s CA restored on node %s is drift that blocks the next operation', async (target, machine) => {
    const scenario = aRotation([target], [{ at: 1_000, what: 'restore', machine }]);

    const result = await simulate(scenario);

    expect(failuresOf(scenario, result)).toEqual([]);
    expect(result.world.lines.at(-2)?.what).toBe(`next operation: refuses; went back: ${machine}`);
    expect((await driftIn(result)).join('\n')).toContain(machine);
  });

  it('a node that is reinstalled with its pre-rotation config is reported as drift', async () => {
    const scenario = aRotation(CA_TARGETS, [
      { at: 1_000, what: 'replace', machine: 'cp1', with: 'born', forMs: 5_000 },
    ]);

    const result = await simulate(scenario);

    expect(failuresOf(scenario, result)).toEqual([]);
    expect((await driftIn(result)).join('\n')).toContain('cp1');
  });

  it.each<[string, Happening]>([
    ['rebooted', { at: 1_000, what: 'reboot', machine: 'cp1' }],
    ['reinstalled with its latest config', { at: 1_000, what: 'replace', machine: 'cp3', with: 'last', forMs: 5_000 }],
  ])('a node that keeps the new secrets does not block the next operation: %s', async (_what, happening) => {
    const scenario = aRotation(['etcd'], [happening]);

    const result = await simulate(scenario);

    expect(failuresOf(scenario, result)).toEqual([]);
    expect(result.world.lines.at(-2)?.what).toBe('next operation: begins; went back: nobody');
    expect(await driftIn(result)).toEqual([]);
  });
});
