import { TARGETS } from '../../api/v1alpha1/index.ts';
import type { History, SecretChange, Values } from '../rotation/history/changes.ts';
import { replacementOf } from '../rotation/history/order.ts';
import { readBundleValues, readChanges } from './changes.ts';
import { readHistory } from './cluster-history.ts';
import { readKnowledge } from './knowledge.ts';
import type { ClusterStore } from './store.ts';
import { readPendingValues } from './stranded-rotation.ts';

/** Reads as much of the rotation history as it can, so that a damaged record or operation cannot fail an export. */
export function historyForExport(store: ClusterStore): Promise<History> {
  return readChanges(store)
    .catch(async () => (await readHistory(store)).changes)
    .catch(() => []);
}

/** Why the bundle is outdated, if the store's own history shows that. Contacts no node. */
export async function whyOutdated(store: ClusterStore): Promise<string | undefined> {
  const { bundle } = await store.readBundle();
  const knowledge = await readKnowledge(store).catch(() => undefined);
  const isRotating = knowledge?.isUnfinished ?? true;
  const pending: Values = knowledge ? await readPendingValues(store, knowledge).catch(() => ({})) : {};
  // A rotation that completed elsewhere is finished here from its records, which have what the bundle lacks.
  const isResumed = ({ target, to, uid }: SecretChange): boolean =>
    pending[target] === to && uid !== knowledge?.underWay?.metadata.uid;
  // During a rotation, count only completed changes: a secret is replaced on the nodes before it is in the bundle.
  const history = (await historyForExport(store)).filter(
    (change) => !isRotating || (change.outcome === 'completed' && !isResumed(change)),
  );
  const own = await readBundleValues(store, bundle);
  const replaced = TARGETS.filter((target) => replacementOf(history, target, own[target] ?? '') !== undefined);
  return replaced.length === 0 ? undefined : `a rotation has replaced its ${replaced.join(', ')}`;
}
