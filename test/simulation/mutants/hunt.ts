import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Scenario as Applications } from '../applications/scenario.ts';
import type { Scenario } from '../harness/index.ts';
import type { Journey } from '../journeys/journey.ts';
import { mutated, type Patch } from '../patched.ts';
import type { Mutant } from './mutant.ts';

export const SEARCH = ['--max-semi-space-size=32', 'test/simulation/search.ts', '--shrink', 'no', '--lines', '0'];
export const PLANT = ['--import', './test/simulation/mutants/plant.ts'];
const FAILURE = /(?:FAILED|^seed \d+:) (.*)/m;
const AGAIN = /npm run search -- (--scenario|--journey) '(.*)'$/;

/** The first run that fails with the bug and passes without it. */
export interface Catch {
  readonly failure: string;
  readonly seed: number;
  /** The processor time that the search used until then, including its startup. */
  readonly seconds: number;
}

/** Searches with the bug planted, for at most `seconds` of processor time. `undefined` if the bug survives. */
export async function hunt(mutant: Mutant, seed: number, seconds: number): Promise<Catch | undefined> {
  for (const { file } of mutant.edits) mutated(mutant, file);
  const type = mutant.huntedBy === 'search' ? [] : ['--type', mutant.huntedBy];
  const args = [...SEARCH, ...type, '--seed', String(seed), '--seconds', 'Infinity', '--stop', 'Infinity'];
  // The kernel ends the search, even if the bug makes it hang.
  const limited = ['-c', `ulimit -c 0; ulimit -t ${seconds}; exec "$@"`, 'sh', process.execPath];
  const search = spawn('sh', [...limited, ...PLANT, ...args], {
    env: { ...process.env, MUTANT: JSON.stringify(mutant) },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(search, 'exit');
  let failure: string | undefined;
  try {
    for await (const line of createInterface(search.stdout)) {
      failure ??= FAILURE.exec(line)?.[1];
      const [, option, json] = AGAIN.exec(line) ?? [];
      if (option === undefined) continue;
      search.kill('SIGSTOP');
      const used = processorSeconds(search.pid) ?? seconds;
      // Count the failure only if the same run passes without the planted bug. Otherwise it has another cause.
      if (spawnSync(process.execPath, [...SEARCH, ...type, option, json]).status === 0)
        return { failure: failure ?? 'a run failed', seed: JSON.parse(json).seed, seconds: used };
      failure = undefined;
      search.kill('SIGCONT');
    }
    const [code] = await exited;
    if (code !== null) throw new Error(`the search for "${mutant.name}" exited with code ${code}`);
    return undefined;
  } finally {
    search.kill('SIGKILL');
  }
}

/** Runs one scenario or journey, with a bug planted if one is given. Returns its first failure. */
export function replay(run: Scenario | Journey | Applications, bug?: Patch): string | undefined {
  const option = 'steps' in run ? '--journey' : 'apps' in run ? '--applications' : '--scenario';
  const args = [...(bug ? PLANT : []), ...SEARCH, option, JSON.stringify(run)];
  const env = { ...process.env, MUTANT: JSON.stringify(bug) };
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { env, encoding: 'utf8' });
  return status === 0 ? undefined : (FAILURE.exec(stdout)?.[1] ?? stderr);
}

function processorSeconds(pid: number | undefined): number | undefined {
  try {
    const parts = execFileSync('ps', ['-o', 'time=', '-p', String(pid)], { encoding: 'utf8' }).split(':');
    return Math.ceil(parts.reduce((total, part) => total * 60 + Number(part), 0));
  } catch {
    // The search has reached its time limit and exited in the meantime.
    return undefined;
  }
}
