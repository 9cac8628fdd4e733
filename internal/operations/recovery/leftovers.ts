import { basename } from 'node:path';
import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { keepChanges } from '../../store/changes.ts';
import { lossWithout } from '../../store/dispensable-documents.ts';
import { originalName } from '../../store/documents.ts';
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

/** Moves damaged and locked files out of the way of a leak response or a backup, and returns the warnings. */
export async function setAsideDamaged(store: ClusterStore): Promise<string[]> {
  const locked = (await store.lockedDocuments?.()) ?? [];
  const copies = (await store.setAsideDamaged?.()) ?? [];
  return [
    ...locked.map(lockedWarning),
    ...copies.map((path) =>
      locked.includes(originalName(basename(path)))
        ? `warning: moved a file unchanged to ${path}. Keep it: with a key that opens it, ichor config apply takes it back`
        : `warning: moved a damaged or leftover file to ${path}. The status reports it until you move it to your backups`,
    ),
  ];
}

/** Lets a dry run of a leak response plan without the files that the response would move, and returns the warnings. */
export async function overlookLocked(store: ClusterStore): Promise<string[]> {
  return ((await store.overlookLocked?.()) ?? []).map(lockedWarning);
}

function lockedWarning(name: string): string {
  return `warning: none of your keys opens documents/${name}, so Ichor continues without ${lossWithout(name)}`;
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
