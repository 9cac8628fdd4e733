import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { mutated } from '../patched.ts';
import type { Mutant } from './mutant.ts';

const SEARCH = ['--max-semi-space-size=32', 'test/simulation/search.ts', '--shrink', 'no', '--lines', '0'];
const AGAIN = /npm run search -- (--scenario|--journey) '(.*)'$/;

/** The first run that fails with the bug and passes without it. */
export interface Catch {
  readonly failure: string;
  readonly seed: number;
  /** Processor time of the search until then, with its start. */
  readonly seconds: number;
}

/** Searches with the bug planted, for at most `seconds` of processor time. `undefined` if the bug survives. */
export async function hunt(mutant: Mutant, seed: number, seconds: number): Promise<Catch | undefined> {
  for (const { file } of mutant.edits) mutated(mutant, file);
  const type = mutant.huntedBy === 'search' ? [] : ['--type', mutant.huntedBy];
  const args = [...SEARCH, ...type, '--seed', String(seed), '--seconds', 'Infinity', '--stop', 'Infinity'];
  // The kernel ends the search, even if the bug makes it hang.
  const limited = ['-c', `ulimit -c 0; ulimit -t ${seconds}; exec "$@"`, 'sh', process.execPath];
  const search = spawn('sh', [...limited, '--import', './test/simulation/mutants/plant.ts', ...args], {
    env: { ...process.env, MUTANT: mutant.name },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(search, 'exit');
  let failure: string | undefined;
  try {
    for await (const line of createInterface(search.stdout)) {
      failure ??= /(?:FAILED|^seed \d+:) (.*)/.exec(line)?.[1];
      const [, option, json] = AGAIN.exec(line) ?? [];
      if (option === undefined) continue;
      search.kill('SIGSTOP');
      const used = processorSeconds(search.pid) ?? seconds;
      // A failure of the unchanged product, such as a known limit, says nothing about this bug.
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

function processorSeconds(pid: number | undefined): number | undefined {
  try {
    const parts = execFileSync('ps', ['-o', 'time=', '-p', String(pid)], { encoding: 'utf8' }).split(':');
    return Math.ceil(parts.reduce((total, part) => total * 60 + Number(part), 0));
  } catch {
    // It has reached its limit meanwhile.
    return undefined;
  }
}
