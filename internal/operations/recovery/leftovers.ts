import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { keepChanges } from '../../store/changes.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readKnowledge } from '../../store/knowledge.ts';
import { addLeaks, leaksIn } from '../../store/leaked-secrets.ts';

/** The operation that git brought into a directory without its records, if a later rotation has replaced it. */
export async function leftoverIn(store: ClusterStore): Promise<TalosOperation | undefined> {
  const known = store.directory === undefined ? undefined : await readKnowledge(store);
  return known?.isLeftover ? known.underWay : undefined;
}

/** Removes an operation that has nothing to roll back, and keeps what it knows. */
export async function dropOperation(store: ClusterStore, operation: TalosOperation): Promise<void> {
  await keepChanges(store);
  await addLeaks(store, leaksIn(operation));
  await store.updateOperation(operation, { finalizers: [] });
  await store.deleteOperation(operation.metadata.name);
}

/** Moves damaged files out of the way of a leak response or a backup, and returns a warning for each. */
export async function setAsideDamaged(store: ClusterStore): Promise<string[]> {
  const copies = (await store.setAsideDamaged?.()) ?? [];
  return copies.map(
    (path) => `warning: moved a damaged or leftover file to ${path}. The status reports it until you delete it`,
  );
}

/** Removes what would needlessly stop a rotation, and returns the lines to print. */
export async function clearLeftovers(store: ClusterStore, isAfterLeak: boolean = false): Promise<string[]> {
  const lines = isAfterLeak ? await setAsideDamaged(store) : [];
  for (let each = await leftoverIn(store); each !== undefined; each = await leftoverIn(store)) {
    await dropOperation(store, each);
    lines.push(`note: removed the unfinished operation ${each.metadata.name}, which a later rotation has replaced`);
  }
  return lines;
}
