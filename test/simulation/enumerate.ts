import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { createMint } from '../../internal/simulator/index.ts';
import { coverClasses, type Shard } from './class-cover.ts';
import { enumeration, type Part, partsOf, SELECTION, shareOf } from './enumeration.ts';
import { checkersFor, type RunResult, run, type Scenario } from './harness/index.ts';
import { failuresOf } from './verdict.ts';

/** The result of an enumeration, or of one shard of it. */
export interface Score {
  plans: number;
  /** The number of faults that fired. A plan fails unless all of its faults fire. */
  fired: number;
  looks: number;
  /** Scenarios that failed, and how. */
  failures: string[];
  processorMs: number;
  /** Whether time ran out before all plans had run. */
  isCut: boolean;
  /** Whether some optional fault plans were skipped because their time limit had passed. */
  endedEarly: boolean;
}

/** Which plans to run, and for how long. */
export interface EnumerateOptions {
  readonly parts: readonly Part[];
  readonly seed: number;
  /** No plan starts later than this many seconds from now. */
  readonly seconds: number;
  /** Like `seconds`, but for the optional fault plans (`mayEndEarly`). Defaults to `seconds`. */
  readonly secondsForTheRest?: number;
}

/** Runs one shard's plans in this process. */
export async function enumerateShard(options: EnumerateOptions, shard: Shard): Promise<Score> {
  const { parts, seed, seconds, secondsForTheRest } = options;
  // Turn off stack traces to save time: every call to an unreachable node creates an error, and nobody reads them.
  Error.stackTraceLimit = 0;
  const begunAt = performance.now();
  const isAfter = (end: number): boolean => performance.now() > begunAt + end * 1_000;
  const mint = await createMint(2);
  const score: Score = {
    ...{ plans: 0, fired: 0, looks: 0, failures: [], processorMs: 0 },
    isCut: false,
    endedEarly: false,
  };
  for (const part of parts) {
    for await (const { scenario, attempt } of runsOf(part, { mint, seed, shard })) {
      score.isCut = isAfter(seconds);
      const isEnough = part.mayEndEarly === true && secondsForTheRest !== undefined && isAfter(secondsForTheRest);
      if (isEnough) score.endedEarly = true;
      if (score.isCut || isEnough) break;
      const result = await attempt();
      const failures = failuresOf(scenario, result);
      score.plans += 1;
      score.fired += result.fired.length;
      score.looks += result.looks;
      if (failures.length > 0) score.failures.push(`${failures.join('; ')}: ${JSON.stringify(scenario)}`);
    }
    if (score.isCut) break;
  }
  score.processorMs = Math.round(process.cpuUsage().user / 1_000);
  return score;
}

/**
 * Yields each scenario of a group of fault plans, with a function that runs it. Scenarios from `coverClasses` have
 * already run, because it chooses faults during a run, so their function only returns the result.
 */
async function* runsOf(
  part: Part,
  options: Parameters<typeof enumeration>[1],
): AsyncGenerator<{ readonly scenario: Scenario; attempt(): Promise<RunResult> }> {
  const { topology, subject } = part;
  if (subject !== undefined) {
    for await (const { scenario, result } of coverClasses({ subject, topology }, options))
      yield { scenario, attempt: async () => result };
    return;
  }
  for await (const scenario of enumeration([part], options))
    yield { scenario, attempt: () => run(scenario, { mint: options.mint, checkers: checkersFor(scenario) }) };
}

/** Runs the whole enumeration, with one process for each processor. */
export async function enumerateAll(options: EnumerateOptions, processes = availableParallelism()): Promise<Score> {
  const shards = Array.from({ length: processes }, (_, index) => ({ index, of: processes }));
  const scores = await Promise.all(shards.map((shard) => inProcess(options, shard)));
  return {
    plans: sum(scores, (each) => each.plans),
    fired: sum(scores, (each) => each.fired),
    looks: sum(scores, (each) => each.looks),
    failures: scores.flatMap((each) => each.failures),
    processorMs: sum(scores, (each) => each.processorMs),
    isCut: scores.some((each) => each.isCut),
    endedEarly: scores.some((each) => each.endedEarly),
  };
}

function sum(scores: readonly Score[], of: (score: Score) => number): number {
  return scores.reduce((total, score) => total + of(score), 0);
}

function inProcess(options: EnumerateOptions, shard: Shard): Promise<Score> {
  const { promise, resolve, reject } = Promise.withResolvers<Score>();
  const child = spawn(
    process.execPath,
    [fileURLToPath(import.meta.url), '--shard', JSON.stringify(shard), '--options', JSON.stringify(options)],
    // The shard's standard input closes when this process exits, which makes the shard exit too.
    { stdio: ['pipe', 'pipe', 'inherit'] },
  );
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  child.on('error', reject).on('close', (code) => {
    if (code === 0) resolve(JSON.parse(output) as Score);
    else reject(new Error(`shard ${shard.index} of ${shard.of} ended with ${code}`));
  });
  return promise;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const { values } = parseArgs({
    options: {
      seed: { type: 'string', default: '1' },
      seconds: { type: 'string', default: '3600' },
      /** The time limit for the optional fault plans. */
      'seconds-for-the-rest': { type: 'string' },
      /**
       * Runs every single fault instead of the default selection. Options that filter the fault plans imply this one.
       */
      complete: { type: 'boolean', default: false },
      /** Runs every plan for these topologies, such as `1+1,5+0`, instead of the complete enumeration. */
      topology: { type: 'string' },
      /** The sets of CAs to rotate on the clusters given with `--topology`: `usual`, `other` or `every`. */
      'target-sets': { type: 'string', default: 'usual' },
      /** Runs only the fault plans of these kinds, such as `keys,reverts` or `classes:abort`. */
      of: { type: 'string' },
      /** The fraction of the fault plans to run, from 0 to 1. */
      share: { type: 'string', default: '1' },
      processes: { type: 'string', default: String(availableParallelism()) },
      shard: { type: 'string' },
      options: { type: 'string' },
      /** Exits when standard input closes, so that a background run ends with its parent. */
      'while-open': { type: 'boolean', default: false },
    },
  });
  const isWatched = values['while-open'] || values.shard !== undefined;
  if (isWatched) process.stdin.on('end', () => process.exit(1)).resume();
  if (values.shard !== undefined && values.options !== undefined) {
    const score = await enumerateShard(JSON.parse(values.options), JSON.parse(values.shard));
    process.stdout.write(JSON.stringify(score));
  } else {
    const rest = values['seconds-for-the-rest'];
    const kinds = values.of?.split(',');
    const isNarrowed = values.topology !== undefined || values.share !== '1' || values['target-sets'] !== 'usual';
    const isComplete = values.complete || isNarrowed || kinds?.some((kind) => !kind.startsWith('classes'));
    const parts = isComplete ? partsOf(values.topology, values['target-sets']) : SELECTION;
    const score = await enumerateAll(
      {
        parts: shareOf(
          parts.filter(
            ({ of, subject = '' }) => kinds?.some((kind) => kind === of || kind === `${of}:${subject}`) ?? true,
          ),
          Number(values.share),
        ),
        seed: Number(values.seed),
        seconds: Number(values.seconds),
        ...(rest === undefined ? {} : { secondsForTheRest: Number(rest) }),
      },
      Number(values.processes),
    );
    const { failures, ...numbers } = score;
    process.stdout.write(`${[...failures, JSON.stringify(numbers)].join('\n')}\n`);
    process.exitCode = failures.length === 0 && !score.isCut ? 0 : 1;
  }
  if (isWatched) process.stdin.destroy();
}
