import { beforeAll } from 'vitest';
import { createMint, type Mint } from '../../internal/simulator/index.ts';
import { CHECKERS, type RunResult, run, type Scenario } from './harness/index.ts';

/** Returns a function that runs scenarios with every check. The runs of a test file share their pre-generated CAs. */
export function simulations(): { (scenario: Scenario): Promise<RunResult>; mint(): Mint } {
  let stock: Mint | undefined;
  const mint = (): Mint => {
    if (stock === undefined) throw new Error('the mint is made before the tests begin');
    return stock;
  };
  beforeAll(async () => {
    stock = await createMint(2);
  });
  return Object.assign((scenario: Scenario) => run(scenario, { mint: mint(), checkers: CHECKERS }), { mint });
}
