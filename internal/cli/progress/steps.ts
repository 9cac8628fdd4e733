import { adviceText, type CommandText, type OperationStatus } from '../../../api/v1alpha1/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import { saysTheSame } from '../../engine/index.ts';
import { isBlocked } from '../../rotation/queue.ts';
import type { Output } from '../output.ts';
import { duration } from './render.ts';

/** What an operation is doing at one moment. */
export interface ProgressStep extends Pick<OperationStatus, 'stage' | 'reason' | 'message' | 'remedies'> {
  readonly isBlocked: boolean;
  /** The estimated time to completion, if known. */
  readonly leftMs?: number | undefined;
}

/** The step that a stored status describes. */
export function stepOf(status: OperationStatus): ProgressStep {
  return { ...status, isBlocked: isBlocked({ status }) };
}

/** Tells the command's notices where the operation stands. */
export function noteStanding({ notices }: Output, step: ProgressStep): void {
  if (notices === undefined) return;
  const text = step.isBlocked ? `blocked, ${step.reason}: ${step.message}` : step.message;
  notices.standing = step.stage === 'Done' ? undefined : `in stage ${step.stage}: ${text.replaceAll(/\s+/g, ' ')}`;
}

/** The time that starts a line of progress, in UTC. */
export function timeOfDay(clock: Clock): string {
  return `${new Date(clock.now()).toISOString().slice(11, 19)}Z`;
}

/** A step whose counter advances is printed again, but at most this often. */
const COUNTER_INTERVAL_MS = 30_000;

const COUNTER = /(?<=^|[\s(/])\d[\d,]*(?=$|[\s/%)])/g;

/** Returns a function that prints each step of a stage once, or every status change with `--verbose`. */
export function createStepPrinter(
  output: Output,
  clock: Clock,
  commandText?: CommandText,
): (step: ProgressStep) => void {
  const printed = new Map<string, { readonly line: string; readonly at: number }>();
  let lastLine = '';
  let stage: ProgressStep['stage'] | undefined;
  const timed = (line: string): string => `${timeOfDay(clock)} ${line}`;
  const print = (line: string): void => output.say(timed(line));

  function printInFull({ isBlocked, reason, message, remedies }: ProgressStep): void {
    const line = `${isBlocked ? 'blocked, ' : ''}${reason}: ${message}`;
    if (saysTheSame(line, lastLine)) return;
    lastLine = line;
    // After a block, print the next step even if it was printed before.
    printed.clear();
    print(`  ${line}`);
    if (!isBlocked) return;
    const advice = adviceText({ reason, remedies }, commandText).split('\n');
    // A log needs the time on every line. On a terminal, it would take the room of a command.
    for (const each of advice) output.say(output.people.isTerminal ? each : timed(`    ${each}`));
  }

  function printOnce(line: string): void {
    const key = line.replaceAll(COUNTER, '#');
    const [before, at] = [printed.get(key), clock.monotonic()];
    if (before !== undefined && (saysTheSame(before.line, line) || at - before.at < COUNTER_INTERVAL_MS)) return;
    printed.set(key, { line, at });
    lastLine = line;
    print(`  ${line}`);
  }

  return (step) => {
    noteStanding(output, step);
    if (step.stage !== stage) {
      stage = step.stage;
      printed.clear();
      print(
        `stage ${stage}${stage === 'Done' || step.leftMs === undefined ? '' : `, about ${duration(step.leftMs)} left`}`,
      );
    }
    if (step.isBlocked || output.verbose) printInFull(step);
    // Skip StageProved and Completed, because the next stage heading and the final summary already report them.
    else if (step.reason !== 'StageProved' && step.reason !== 'Completed') printOnce(step.message);
  };
}
