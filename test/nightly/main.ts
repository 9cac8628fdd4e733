// node test/nightly/main.ts JOB [WORD...]   runs the job's steps that have not passed; `.ci/nightly` prepares the host
import { join } from 'node:path';
import { cacheDirectory } from '../support/artefact.ts';
import { sayOnStderr } from '../support/clock-lines.ts';
import { takingDown } from '../support/leaving.ts';
import { teardown } from '../support/leftover-clusters.ts';
import { run } from '../support/run.ts';
import { jobsWith } from './jobs.ts';
import { runSteps } from './run-steps.ts';

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

/** The commit, with `-dirty` if a tracked file has changed. */
async function commit(): Promise<string> {
  const { code, stdout } = await run('git', ['describe', '--always', '--dirty', '--abbrev=8', '--exclude=*']);
  return code === 0 ? stdout.trim() : 'unknown';
}

const [job = '', ...words] = process.argv.slice(2);
const { SEED, SEARCH_SECONDS, NIGHTLY_RESULTS, NIGHTLY_ANY_COMMIT } = process.env;
const seconds = Number(SEARCH_SECONDS || 600);
if (!(seconds > 0 && seconds <= 86_400)) refuse(`SEARCH_SECONDS: found "${SEARCH_SECONDS}"; expected 1 to 86400`);

const jobs = jobsWith({ seed: SEED || '1', seconds });
const all = jobs.get(job) ?? refuse(`there is no job "${job}"; choose from ${[...jobs.keys()].join(', ')}`);
const unmatched = words.find((word) => !all.some(({ name }) => name.includes(word)));
if (unmatched !== undefined) {
  refuse(`nothing in ${job} matches "${unmatched}"; it has:\n${all.map(({ name }) => name).join('\n')}`);
}
const steps = all.filter(({ name }) => words.length === 0 || words.some((word) => name.includes(word)));

// Node.js undoes nohup.
if (!process.stdout.isTTY) process.on('SIGHUP', () => undefined);

await takingDown(async ({ signal, keep }) => {
  const running = runSteps(steps, {
    results: NIGHTLY_RESULTS || join(cacheDirectory(), 'nightly-results.txt'),
    commit,
    anyCommit: NIGHTLY_ANY_COMMIT === '1',
    // The simulations start no cluster, and may lack the right to remove one.
    removeClusters: ['search', 'enumeration'].includes(job) ? async () => undefined : teardown,
    signal,
    say: sayOnStderr,
  });
  // After Ctrl-C, exit only when the current step has been cleaned up.
  await keep(Promise.resolve({ [Symbol.asyncDispose]: async () => void (await running) }));
  process.exitCode = (await running) ? 0 : 1;
});
