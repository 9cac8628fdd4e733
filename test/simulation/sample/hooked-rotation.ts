import { expect } from 'vitest';
import type { OperationStage } from '../../../api/v1alpha1/index.ts';
import type { Mint, World } from '../../../internal/simulator/index.ts';
import { BRISK } from '../../../internal/simulator/timing.ts';
import { checkersFor, type RunResult, run, type Scenario } from '../harness/index.ts';
import { simulations } from '../one-world.ts';
import type { SimStore } from '../ports/index.ts';
import { failuresOf } from '../verdict.ts';

export type Hooks = Partial<Record<`on${OperationStage}`, (world: World, store: SimStore) => void>>;

/** Rotates the Kubernetes CA of a 1+1 cluster under every checker. Each hook runs once, when its stage begins. */
async function rotate(mint: Mint, overrides: Partial<Scenario>, hooks: Hooks = {}): Promise<RunResult> {
  const settings = { aggregatorSettleMs: 30_000, authenticationWatchMs: 5_000 };
  const scenario: Scenario = {
    seed: 1,
    controlPlanes: 1,
    workers: 1,
    targets: ['kubernetes'],
    timing: BRISK,
    settings,
    ...overrides,
  };
  const pending = new Map(Object.entries(hooks));
  const result = await run(scenario, {
    mint,
    checkers: checkersFor(scenario),
    async beside(world, store) {
      const poll = (): void => {
        const hook = `on${store.operations.get('rotate')?.status.stage}`;
        pending.get(hook)?.(world, store);
        pending.delete(hook);
        if (pending.size > 0) world.clock.schedule(100, poll);
      };
      poll();
    },
  });
  expect(failuresOf(scenario, result)).toEqual([]);
  expect([...pending.keys()]).toEqual([]);
  return result;
}

/** Lists the audit log's actions of this kind, each as its stage and its node or workload, such as `Accepting cp1`. */
export function effects({ store }: RunResult, kind: string): string[] {
  return store.audit
    .filter(({ effect, phase }) => effect === kind && phase === 'before')
    .map(({ stage, message }) => `${stage} ${message.split(':')[0]}`);
}

/** `rotate`, for the tests of one file. */
export function hookedRotations() {
  const simulate = simulations();
  return (overrides: Partial<Scenario>, hooks?: Hooks) => rotate(simulate.mint(), overrides, hooks);
}
