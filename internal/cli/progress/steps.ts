import { adviceFor, type OperationStatus } from '../../../api/v1alpha1/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import { saysTheSame } from '../../engine/index.ts';
import type { Output } from '../output.ts';
import { duration } from './render.ts';

/** What an operation is doing at one moment. */
export interface Step extends Pick<OperationStatus, 'stage' | 'reason' | 'message'> {
  readonly isBlocked: boolean;
  /** The estimated time to completion, if known. */
  readonly leftMs?: number;
}

/** Returns a function that prints a line whenever the step changes. */
export function createStepPrinter(output: Output, clock: Clock): (step: Step) => void {
  let said = '';
  let stage: Step['stage'] | undefined;
  return (step) => {
    const time = new Date(clock.now()).toISOString().slice(11, 19);
    if (step.stage !== stage) {
      stage = step.stage;
      const left = stage === 'Done' || step.leftMs === undefined ? '' : `, about ${duration(step.leftMs)} left`;
      output.say(`${time} stage ${stage}${left}`);
    }
    const news = `${step.isBlocked ? 'blocked, ' : ''}${step.reason}: ${step.message}`;
    if (saysTheSame(news, said)) return;
    said = news;
    output.say(`${time}   ${news}${step.isBlocked ? ` (${adviceFor(step.reason)})` : ''}`);
  };
}
