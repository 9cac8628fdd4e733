import { TARGETS } from '../../../api/v1alpha1/index.ts';
import type { BundleDocument } from '../../../pkg/bundle/index.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import { type History, mergeChanges } from '../../rotation/history/changes.ts';
import { relation, replacementOf } from '../../rotation/history/order.ts';
import { BACKUP_KEYS_DOCUMENT } from '../../store/backup-keys.ts';
import { readBundleValues, readChanges } from '../../store/changes.ts';
import { readHistory } from '../../store/cluster-history.ts';
import { documentsIn } from '../../store/documents.ts';
import type { ClusterStore } from '../../store/index.ts';
import { isConnected } from '../../store/owner.ts';
import { readExport } from '../../store/read-export.ts';
import { RETIRED_KEYS_DOCUMENT, readReplacedKeys } from '../../store/retired-keys.ts';
import { OperationError } from '../error.ts';
import { hasUnfinishedRotation } from '../operations.ts';

/** Reads as much of the rotation history as it can, so that a damaged record or operation cannot fail an export. */
export function historyForExport(store: ClusterStore): Promise<History> {
  return readChanges(store)
    .catch(async () => (await readHistory(store)).changes)
    .catch(() => []);
}

/** Why the bundle is outdated, if the store's own history shows that. Contacts no node. */
export async function whyOutdated(store: ClusterStore): Promise<string | undefined> {
  const { bundle } = await store.readBundle();
  const isRotating = await hasUnfinishedRotation(store).catch(() => true);
  // During a rotation, count only completed changes: a secret is replaced on the nodes before it is in the bundle.
  const history = (await historyForExport(store)).filter(({ outcome }) => outcome === 'completed' || !isRotating);
  const own = await readBundleValues(store, bundle);
  const replaced = TARGETS.filter((target) => replacementOf(history, target, own[target] ?? '') !== undefined);
  return replaced.length === 0 ? undefined : `a rotation has replaced its ${replaced.join(', ')}`;
}

/** The warning for an export of an outdated bundle. */
export function outdatedWarning(why: string): string {
  return `this export is outdated: ${why}. Keep it only for the keys of earlier backups, and generate no config from it.`;
}

/**
 * Checks that an export of the store may overwrite a file. `existing` is the bundle in that file, if it can be opened.
 * Errors: `refused` if that bundle is newer, may be newer, or has keys of this cluster that the store lacks.
 */
export async function checkOverwrite(
  store: ClusterStore,
  path: string,
  existing: BundleDocument | undefined,
  isOutdated: boolean,
): Promise<void> {
  const problem = existing ? await lossIn(store, existing) : isOutdated && 'may be newer than this outdated bundle';
  if (problem) throw new OperationError('refused', `${path} ${problem}`, 'Choose another file. Nothing was changed.');
}

async function lossIn(store: ClusterStore, existing: BundleDocument): Promise<string | false> {
  const { documents } = await readExport(existing);
  const attached = documentsIn(new Map(documents));
  const history = mergeChanges(await historyForExport(store), (await readHistory(attached)).changes);
  const ours = await readBundleValues(store, (await store.readBundle()).bundle);
  const theirs = await readBundleValues(attached, existing.bundle);
  const retired = (await readReplacedKeys(attached)).map(cipherFingerprint);
  const newer = TARGETS.filter((target) => {
    const [own = '', other = ''] = [ours[target], theirs[target]];
    const order = relation(history, target, own, other);
    return order === 'store-is-behind' || (order === 'unknown' && retired.includes(own));
  });
  if (newer.length > 0) return `has a newer ${newer.join(', ')} than this bundle`;
  const [stored, exported] = [await store.listDocuments(), await attached.listDocuments()];
  const isLost = [RETIRED_KEYS_DOCUMENT, BACKUP_KEYS_DOCUMENT].some(
    (name) => exported.includes(name) && !stored.includes(name),
  );
  return (
    isLost &&
    (await isConnected(ours, history, existing.bundle, documents)) &&
    'has retired keys of this cluster that this store lacks'
  );
}
