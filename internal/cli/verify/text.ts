import type { LaneReport, StepReport } from '../../lane/model.ts';
import { SIMULATED, wordOf } from '../../lane/report.ts';
import type { Output } from '../output.ts';
import { duration } from '../progress/render.ts';
import { textTable } from '../text-table.ts';

/**
 * Returns a function that prints the stages of a test rotation, and its blocks with their advice. Any other progress
 * line appears only in the notice after a long silence.
 */
export function createRelay(output: Pick<Output, 'say' | 'notices'>): (line: string) => void {
  let isBlocked = false;
  return (line) => {
    const text = line.slice(line.indexOf(' ') + 1);
    isBlocked = text.startsWith('  blocked, ') || (isBlocked && text.startsWith('    '));
    if (isBlocked || text.startsWith('stage ')) output.say(`  ${line}`);
    if (output.notices) output.notices.standing = `for the current step (last progress: ${text.trim()})`;
  };
}

/** The verdict, a row for each step, and where the report is. */
export function resultText({ outcome, steps, cluster }: LaneReport, files: readonly string[]): string {
  const counts = [...Map.groupBy(steps, (step) => wordOf(step).toLowerCase())].map(
    ([word, { length }]) => `${length} ${length === 1 ? 'step' : 'steps'} ${word}`,
  );
  const rows = steps.map((step) => [
    step.id,
    wordOf(step),
    step.outcome === 'not-done' && step.checks.length === 0 ? '-' : duration(step.tookMs),
    reasonOf(step),
  ]);
  return [
    '',
    outcome === 'passed'
      ? 'The verification passed.'
      : `The verification ${outcome === 'failed' ? 'failed' : 'is incomplete'}: ${counts.join(', ')}.`,
    ...(cluster.simulated ? [SIMULATED] : []),
    '',
    textTable([['STEP', 'RESULT', 'TIME', outcome === 'passed' ? '' : 'REASON'], ...rows]),
    '',
    `Report: ${files.join(', ')}`,
  ].join('\n');
}

function reasonOf({ why, checks }: StepReport): string {
  const [first, ...others] = checks.filter(({ ok }) => !ok);
  const reasons = [
    first && `expected: ${first.what}; found: ${first.found}`,
    others.length > 0 && `${others.length} more in the report`,
    why,
  ];
  return reasons.filter(Boolean).join('; ').replaceAll(/\s+/g, ' ');
}
