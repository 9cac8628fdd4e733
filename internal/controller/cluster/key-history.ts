import { isDeepStrictEqual } from 'node:util';
import type { KeyChange, OperationResource } from '../../../api/v1alpha1/resources/index.ts';
import { readCompletion, updateHistory } from '../../store/cluster-history.ts';
import type { DocumentStore } from '../../store/index.ts';
import { isRunning } from '../operation/order.ts';
import { isSameKey } from './encryption.ts';

const HISTORY_LENGTH = 5;

/** The cluster's last encryption key changes, newest first. They are stored, because operations get deleted. */
export async function trackKeyChanges(
  store: DocumentStore,
  stored: readonly KeyChange[],
  operations: readonly OperationResource[],
  now: number,
): Promise<KeyChange[]> {
  const running = operations.filter(isRunning).map(({ metadata }) => metadata.name);
  const reported = operations.flatMap(({ status }) => status?.keyRotation?.history ?? []);
  const keyChanges = await Promise.all(
    mergeKeyChanges([...reported, ...stored]).map(async (change) =>
      change.endedAt !== undefined || running.includes(change.operation) ? change : close(store, change, now),
    ),
  );
  if (!isDeepStrictEqual(keyChanges, stored)) await updateHistory(store, () => ({ keyChanges }));
  return keyChanges;
}

/** Removes duplicates, since each operation also lists earlier key changes. A finished entry is preferred. */
export function mergeKeyChanges(entries: readonly KeyChange[]): KeyChange[] {
  const rank = ({ state, endedAt }: KeyChange): number => Number(state === 'Completed') + Number(endedAt !== undefined);
  return entries
    .toSorted((a, b) => rank(b) - rank(a))
    .filter(
      (entry, index, all) =>
        all.findIndex((other) => other.startedAt === entry.startedAt && isSameKey(other.to, entry.to)) === index,
    )
    .sort((a, b) => b.startedAt.localeCompare(a.startedAt))
    .slice(0, HISTORY_LENGTH);
}

/**
 * Sets the final state of a key change whose operation was deleted: Completed if the store recorded the operation's
 * completion, and otherwise Interrupted.
 */
async function close(store: DocumentStore, change: KeyChange, now: number): Promise<KeyChange> {
  const completion = await readCompletion(store, change.operation);
  return completion !== undefined && completion.completedAt > change.startedAt
    ? { ...change, state: 'Completed', endedAt: completion.completedAt }
    : { ...change, state: 'Interrupted', endedAt: new Date(now).toISOString() };
}
