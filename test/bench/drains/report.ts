import { isSettled, type Round, roundsOf, type Sample } from './figures.ts';
import type { Rotation } from './rotation.ts';
import { TIED } from './workloads.ts';

/** What one half of the benchmark has recorded. */
export interface Half {
  readonly samples: readonly Sample[];
  readonly rotation?: Rotation | undefined;
}

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

/** The largest value, or NaN without any, which fails every comparison. */
const most = (values: readonly number[]): number => (values.length > 0 ? Math.max(...values) : Number.NaN);

function roundLines(title: string, { seconds, drains, outages }: Round): string[] {
  return [
    `${title}: ${seconds} s`,
    ...drains.map(
      (drain) => `  ${drain.node} cordoned for ${drain.seconds} s; StatefulSet at ${drain.fewestReady} or more`,
    ),
    ...Object.entries(outages).map(([app, each]) => `  ${app} down for ${each.join(' + ') || 0} s`),
  ];
}

function halfLines(name: string, { samples, rotation }: Half): string[] {
  if (samples.length === 0) return [`${name}: not run`];
  return [
    ...roundsOf(samples).flatMap((round, index) => roundLines(`${name}, round ${index + 1}`, round)),
    `${name}: at most ${Math.ceil(most(samples.map(({ gapMs }) => gapMs)) / 1_000)} s between two readings`,
    ...(rotation?.peakMB ? [`${name}: at most ${rotation.peakMB} MB of memory`] : []),
  ];
}

/** The figures of both halves, and the verdict on each target. Ichor is judged by its worst round. */
export function report(ichor: Half, baseline: Half): { text: string; meetsMusts: boolean } {
  // Otherwise the worst round could be missing.
  const isComplete = ichor.rotation && ichor.samples.slice(-1).some(({ state }) => isSettled(state));
  const [ours, theirs] = [isComplete ? roundsOf(ichor.samples) : [], roundsOf(baseline.samples)];
  const [tied, tiedByHand] = [ours, theirs].map((rounds) => most(rounds.map(({ outages }) => sum(outages[TIED]))));
  const [round, roundByHand] = [ours, theirs].map((rounds) => most(rounds.map(({ seconds }) => seconds)));
  const fewest = -most(ours.flatMap(({ drains }) => drains.map(({ fewestReady }) => -fewestReady)));
  const { seconds = Number.NaN, estimateSeconds = Number.NaN } = ichor.rotation ?? {};
  const ratio = (a: number, b: number): string => `${a} s against ${b} s, ${(a / b).toFixed(2)} times`;
  const targets: [target: string, margin: number, figures: string][] = [
    [
      'Must: the tied application is down at most 30 s longer than with the baseline',
      tiedByHand + 30 - tied,
      `${tied} s against ${tiedByHand} s`,
    ],
    ['Must: the StatefulSet keeps two replicas through every drain', fewest - 2, `at least ${fewest}`],
    ["Aim: a round takes at most 1.5 times the baseline's", 1.5 * roundByHand - round, ratio(round, roundByHand)],
    [
      'Aim: the rotation takes at most 1.5 times its estimate',
      1.5 * estimateSeconds - seconds,
      ratio(seconds, estimateSeconds),
    ],
  ];
  const verdicts = targets.map(([target, margin, figures]) =>
    Number.isNaN(margin) ? `${target}: not measured` : `${target}: ${margin >= 0 ? 'met' : 'MISSED'} (${figures})`,
  );
  return {
    text: `${[...halfLines('Ichor', ichor), ...halfLines('Baseline', baseline), '', ...verdicts].join('\n')}\n`,
    meetsMusts: !targets.some(([target, margin]) => target.startsWith('Must') && margin < 0),
  };
}
