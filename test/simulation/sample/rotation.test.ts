import { describe, expect, it } from 'vitest';
import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { createMint } from '../../../internal/simulator/index.ts';
import { checkersFor, run } from '../harness/index.ts';
import { rotation } from '../rotation-scenarios.ts';
import { failuresOf } from '../verdict.ts';

const mint = await createMint(2);

async function rotate(scenario) {
  const result = await run(scenario, { mint, checkers: checkersFor(scenario) });
  expect(failuresOf(scenario, result)).toEqual([]);
  return result;
}

describe('workloads in a combined rotation', () => {
  it.each([
    [TARGETS, false, 'Rewriting'],
    [TARGETS, true, 'Issuing'],
    [['kubernetes'], true, 'Issuing'],
  ])('of %j, compromised %s, restart in Accepting and in %s', async (targets, compromised, stage) => {
    const { store } = await rotate(rotation('1+1', targets, { compromised, restartWorkloads: 'Rolling' }));

    const restarts = store.audit.filter(({ effect, phase }) => effect === 'restart-workload' && phase === 'before');
    expect(restarts.map((each) => each.stage)).toEqual([...Array(3).fill('Accepting'), ...Array(3).fill(stage)]);
  });
});
