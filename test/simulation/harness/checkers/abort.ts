import {
  isAtLeast,
  type OperationStage,
  type TalosOperation,
  targetsOfOperation,
} from '../../../../api/v1alpha1/index.ts';
import type { Checker } from '../run.ts';

/** Within this many reconciles of a deletion, Ichor must start the rollback or report that it is too late. */
const LOOKS = 3;

/** The point of no return as the manual states it. The product's own rule is under test, so it is not used here. */
function pointOfNoReturn(operation: TalosOperation): OperationStage {
  const targets: readonly string[] = targetsOfOperation(operation);
  const has = (...names: string[]): boolean => names.some((name) => targets.includes(name));
  if (has('kubernetes', 'etcd', 'etcd-encryption', 'service-account')) return 'Issuing';
  return has('talos', 'kubernetes-aggregator') ? 'Dropping' : 'Accepting';
}

/** Checks invariant L6: a deleted operation is removed, or Ichor reports that it is too late to abort. */
export function abort(): Checker {
  let since: number | undefined;
  return {
    property: 'L6 abort',
    check({ operation, faults }) {
      if (operation?.metadata.deletionTimestamp === undefined) return undefined;
      since ??= faults.looks.length;
      const { stage, conditions } = operation.status;
      const isHeld = conditions.some((each) => each.type === 'DeletionHeld' && each.status === 'True');
      if (isHeld || stage === 'Done' || faults.looks.length - since < LOOKS) return undefined;
      if (!isAtLeast(stage, pointOfNoReturn(operation))) return undefined;
      return `a deleted operation is in ${stage}, and nobody is told why it goes on`;
    },
    end({ operation }) {
      if (operation?.metadata.deletionTimestamp === undefined || operation.status.stage === 'Done') return undefined;
      const isHeld = operation.status.conditions.some((each) => each.type === 'DeletionHeld' && each.status === 'True');
      return isHeld ? undefined : 'a deleted operation is still there, and nobody is told why';
    },
  };
}
