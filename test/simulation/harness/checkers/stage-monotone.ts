import { OPERATION_STAGES, type OperationStage } from '../../../../api/v1alpha1/index.ts';
import type { Checker } from '../run.ts';

/** Checks invariant S8: the stage of an operation never goes back. */
export function stageMonotone(): Checker {
  let highest: OperationStage = 'Pending';
  return {
    property: 'S8 monotone stage',
    check({ operation }) {
      const stage = operation?.status.stage;
      if (stage === undefined) return undefined;
      if (OPERATION_STAGES.indexOf(stage) < OPERATION_STAGES.indexOf(highest))
        return `the stage went from ${highest} back to ${stage}`;
      highest = stage;
      return undefined;
    },
  };
}
