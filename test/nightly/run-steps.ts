import { duration, type Say } from '../support/clock-lines.ts';
import { appendResult, lineOf, type Result, readResults } from './results.ts';
import { runStep, type Step } from './step.ts';

export interface Surroundings {
  /** The path of the results file. */
  readonly results: string;
  /** Returns the commit that is checked out. It can change between steps. */
  commit(): Promise<string>;
  /** Whether a pass on any commit counts, and not only one on the commit that is checked out. */
  readonly anyCommit: boolean;
  removeClusters(): Promise<void>;
  readonly signal: AbortSignal;
  readonly say: Say;
}

/**
 * Runs the steps that have not passed on this commit yet, and returns whether all have passed now. A failure does not
 * stop the later steps. An interrupted step gets no result.
 */
export async function runSteps(steps: readonly Step[], around: Surroundings): Promise<boolean> {
  const { results, signal, say } = around;
  const current = await around.commit();
  // A label such as `abc12345-dirty` or `unknown` does not identify the code that was tested.
  const counts = ({ commit }: Result) => around.anyCommit || (commit === current && /^[0-9a-f]+$/.test(commit));
  const known = new Map([...readResults(results)].filter(([, result]) => counts(result)));
  const pending = (): Step[] => steps.filter(({ name }) => known.get(name)?.outcome !== 'passed');
  const due = pending();
  const scope = around.anyCommit ? 'any commit' : current;
  say(`${steps.length - due.length} of ${steps.length} have already passed on ${scope}, according to ${results}`);

  for (const [index, step] of due.entries()) {
    const commit = await around.commit();
    if (signal.aborted) break;
    say(`running ${step.name} (${index + 1} of ${due.length})`);
    const begin = performance.now();
    try {
      const outcome = await runStep(step, signal);
      if (signal.aborted) break;
      const result = { outcome, seconds: Math.round((performance.now() - begin) / 1_000), commit, name: step.name };
      appendResult(results, result);
      known.set(step.name, result);
      say(lineOf(result));
    } finally {
      await around.removeClusters();
    }
  }

  const recorded = steps.flatMap(({ name }) => known.get(name) ?? []);
  const seconds = recorded.reduce((sum, each) => sum + each.seconds, 0);
  const left = pending().length;
  say(`${steps.length - left} of ${steps.length} have passed; the recorded runs took ${duration(seconds * 1_000)}`);
  for (const each of recorded) if (each.outcome !== 'passed') say(lineOf(each));
  return left === 0;
}
