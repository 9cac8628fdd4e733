import { existsSync } from 'node:fs';
import { type BundleDocument, BundleError } from '../../../pkg/bundle/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import { readMachineConfig } from '../../../pkg/machineconfig/index.ts';
import { lossOf } from '../../rotation/history/custody.ts';
import { type ClusterStore, ENCRYPTION_PATCH_DOCUMENT } from '../../store/index.ts';
import { historyForExport, whyOutdated } from '../../store/outdated-bundle.ts';
import { readExport } from '../../store/read-export.ts';
import { checkClusterName } from '../cluster-name.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { inventoryOf, inventoryOfExport } from '../export/inventory.ts';
import { keptSuffix } from '../export/overwrite.ts';
import { writeSideFile } from '../handoff/private-file.ts';
import { encryptionBeyond } from '../import/beyond-bundle.ts';
import { hasUnfinishedRotation } from '../operations.ts';
import { type Confirmed, findRestorable } from './confirm.ts';
import { presentBytes } from './present.ts';

const WHERE = 'the config of a control plane';

/** A restore of the bundle. */
export interface Restored {
  readonly from: string;
  /** What was done, for the user. */
  readonly lines: readonly string[];
}

/**
 * Puts the cluster's keys back into a directory's bundle, if it has lost them and the nodes confirm a copy or the last
 * export. That file stays, because whatever overwrote the bundle may do so again. Errors: `refused`.
 *
 * @param name the name that the cluster must have
 */
export async function restoreBundle(cluster: ClusterContext, name: string | undefined): Promise<Restored | undefined> {
  const { store } = cluster;
  if (store.kept === undefined) return undefined;
  const path = store.kept.bundlePath;
  const present = await store.readBundle().catch(() => undefined);
  const seen = await (present?.write() ?? presentBytes(path));
  const wasThere = existsSync(path);
  const { source, advice } = await findRestorable(cluster);
  if (source === undefined) {
    if (!wasThere && advice) throw new OperationError('refused', `cannot restore ${path}`, advice);
    const outdated = advice && (await whyOutdated(store));
    if (outdated) throw new OperationError('refused', `the bundle is out of date: ${outdated}`, advice);
    return undefined;
  }
  const { clusterName = 'cluster' } = readMachineConfig(source.config, WHERE);
  checkClusterName(name, [{ name: clusterName, by: 'its control planes' }]);
  const from = source.document.path;
  if ('obstacle' in source.model)
    throw new OperationError('refused', `cannot restore ${path}. Nothing was changed`, source.model.obstacle);
  const model = source.model.document;
  const bytes = await restoredBytes(source, model);
  const isSpare = seen.length === 0 || (present !== undefined && (await losesNothing(present, source)));
  const aside = `${path}.${keptSuffix(seen, undefined)}`;
  if (!isSpare) await writeSideFile(aside, seen);
  await store.kept.restoreBundle(seen, bytes);
  const lines = [
    `Restored ${path} from ${from}${model.encrypted && model === source.document ? ', encrypted like that file' : ''}`,
    ...(isSpare ? [] : [`The file that was there may hold other keys. It is now ${aside}`]),
    ...(await restorePatch(store, source)),
    ...(wasThere ? ['Give the restored bundle to whatever wrote the old one back, or that will happen again.'] : []),
  ];
  return { from, lines };
}

/** A copy's exact bytes, or an export without its attachments, which the directory still has. */
async function restoredBytes({ document, isExport }: Confirmed, model: BundleDocument): Promise<Uint8Array> {
  if (!isExport) return document.write();
  try {
    return await model.withText((await readExport(document)).plain).write();
  } catch (error) {
    // An age file does not list its recipients. The whole export is a valid bundle too.
    if (error instanceof BundleError && error.kind === 'unsupported' && model === document) return document.write();
    throw error;
  }
}

async function losesNothing(present: BundleDocument, { document, store }: Confirmed): Promise<boolean> {
  const survivors = [await inventoryOf(document.bundle, store)];
  const { live, keys } = lossOf(await inventoryOfExport(present), survivors, await historyForExport(store));
  return live.length + keys.length === 0;
}

/** Git tracks an encrypted patch, so a checkout takes it back with the bundle. The control plane has its content. */
async function restorePatch(store: ClusterStore, { document, config, missing }: Confirmed): Promise<string[]> {
  if (!missing.some(({ target }) => target === 'etcd-encryption') || (await hasUnfinishedRotation(store))) return [];
  const { encryptionPatch } = encryptionBeyond(config, document.bundle, WHERE);
  try {
    if (encryptionPatch === undefined || (await store.readDocument(ENCRYPTION_PATCH_DOCUMENT))) return [];
    await store.writeDocument(ENCRYPTION_PATCH_DOCUMENT, encryptionPatch);
    return [`Restored ${ENCRYPTION_PATCH_DOCUMENT} from a control plane`];
  } catch (error) {
    return [`warning: generate no config until you restore ${ENCRYPTION_PATCH_DOCUMENT} from git: ${messageOf(error)}`];
  }
}
