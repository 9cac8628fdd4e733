import { pendingStatus, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { mayWait } from '../../operations/admission/options.ts';
import { type RotationRequest, specOf } from '../../operations/request.ts';
import { rotatedAt } from '../../rotation/history/order.ts';
import { readChanges, readValues } from '../../store/changes.ts';
import type { ClusterStore } from '../../store/index.ts';
import { duration } from '../progress/render.ts';
import type { Shown } from './summary.ts';

/** The "nothing to do" result if every requested secret is newer than `--if-older-than`, or else `undefined`. */
export async function notDue(
  store: ClusterStore,
  request: RotationRequest,
  { now, leastAgeMs }: { readonly now: number; readonly leastAgeMs: number },
): Promise<Shown | undefined> {
  if (!(await mayWait(store, request))) return undefined;
  const history = await readChanges(store);
  const values = await readValues(store, (await store.readState()).bundle);
  const times = targetsOfOperation({ spec: specOf(request), status: pendingStatus() }).map((target) =>
    rotatedAt(history, target, values[target] ?? ''),
  );
  const last = Math.min(...times.map((time) => (time === undefined ? 0 : Date.parse(time))));
  if (last === 0 || now - last >= leastAgeMs) return undefined;
  return {
    value: { end: 'not-due', lastRotatedAt: new Date(last).toISOString() },
    text: `Nothing to do: the last rotation was ${duration(Math.max(0, now - last))} ago, less than ${duration(leastAgeMs)}.`,
  };
}
