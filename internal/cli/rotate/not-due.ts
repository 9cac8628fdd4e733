import { pendingStatus, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import { type RotationRequest, specOf } from '../../operations/request.ts';
import { duration } from '../progress/render.ts';
import type { Shown } from './summary.ts';

/** The result of `--if-older-than` if every secret of the request was rotated within that time. */
export function notDue(
  request: RotationRequest,
  operations: readonly TalosOperation[],
  { now, leastAgeMs }: { readonly now: number; readonly leastAgeMs: number },
): Shown | undefined {
  const times = targetsOfOperation({ spec: specOf(request), status: pendingStatus() }).map((target) =>
    operations
      .filter((operation) => !keepsKey(operation.spec) && targetsOfOperation(operation).includes(target))
      .flatMap(({ status }) => (status.completedAt === undefined ? [] : Date.parse(status.completedAt))),
  );
  const last = Math.min(...times.map((each) => Math.max(0, ...each)));
  if (last === 0 || now - last >= leastAgeMs) return undefined;
  return {
    value: { end: 'not-due', lastRotatedAt: new Date(last).toISOString() },
    text: `Nothing to do: the last rotation was ${duration(Math.max(0, now - last))} ago, less than ${duration(leastAgeMs)}.`,
  };
}
