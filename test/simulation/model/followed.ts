import { readFileSync } from 'node:fs';
import { createMint } from '../../../internal/simulator/index.ts';
import { run, type Scenario } from '../harness/index.ts';
import { followedBy } from './follow.ts';

/** Checks the runs in a file against the model. If the model rejects one, prints why and exits with code 1. */
const [file = ''] = process.argv.slice(2);
const scenarios = JSON.parse(readFileSync(file, 'utf8')) as Scenario[];
const mint = await createMint(2);
for (const scenario of scenarios) {
  const { violations } = await run(scenario, { mint, checkers: [followedBy(scenario)] });
  for (const { at, message } of violations) {
    process.stdout.write(`REFUSED ${(at / 1_000).toFixed(1)} s: ${message.replaceAll('\n', ' | ')}\n`);
    process.exitCode = 1;
  }
}
