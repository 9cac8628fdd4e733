import { expect, it } from 'vitest';
import { CHECKERS, run } from '../harness/index.ts';
import { simulations } from '../one-world.ts';
import { brisk } from '../scenarios.ts';
import { failuresOf } from '../verdict.ts';

const { mint } = simulations();

it('rotates the Kubernetes CA behind a load balancer while Talos has no static pod status', async () => {
  const scenario = brisk('3+1', ['kubernetes'], { closedPorts: [6443], serverTlsBootstrap: true });
  const stagesWithoutStatus = new Set();

  const result = await run(scenario, {
    mint: mint(),
    checkers: CHECKERS,
    async beside(world, store) {
      const watch = () => {
        if (world.planes().every(({ kubelet }) => !kubelet.hasPodStatus))
          stagesWithoutStatus.add(store.operations.get('rotate')?.status.stage);
        world.clock.schedule(1_000, watch);
      };
      watch();
    },
  });

  expect(result.end, result.operation?.status.message).toBe('done');
  expect(failuresOf(scenario, result)).toEqual([]);
  expect([...stagesWithoutStatus]).toEqual(['Issuing', 'Dropping']);
});
