import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Mutant } from './mutants/mutant.ts';
import { buildPatched } from './patched.ts';

/** Only ends a search that hangs. */
const LIMIT_MS = 900_000;

/**
 * Builds the search with a mutant in it and checks the mutant's invariant alone.
 * Returns the violation, or undefined if the mutant survives.
 */
export async function violationBy(mutant: Mutant): Promise<string | undefined> {
  const folder = mkdtempSync(join(tmpdir(), 'mutant-'));
  try {
    const [program, scenarios] = [join(folder, 'search.mjs'), join(folder, 'scenarios.json')];
    await buildPatched(mutant, 'test/simulation/search.ts', program);
    writeFileSync(scenarios, JSON.stringify(mutant.scenarios));
    const options = ['--scenarios', scenarios, '--invariant', mutant.invariant, '--seconds', '900', '--shrink', 'no'];
    const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...options, '--lines', '0'], {
      encoding: 'utf8',
      timeout: LIMIT_MS,
      killSignal: 'SIGKILL',
    });
    if (status === 0) return undefined;
    const violation = /FAILED (.*)/.exec(stdout)?.[1];
    if (violation === undefined) throw new Error(`the search failed to run "${mutant.name}": ${stderr || stdout}`);
    return violation;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
