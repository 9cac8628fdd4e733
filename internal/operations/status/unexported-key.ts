import { type Finding, isAtLeast, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { cipherFingerprint, type EncryptionLayout, isLocalKey } from '../../../pkg/machineconfig/index.ts';
import { hidesExport, skipsExportWait } from '../../rotation/keys/export-wait.ts';
import { writerFor } from '../../rotation/keys/resources.ts';
import { finalLayout } from '../../rotation/keys/route.ts';
import { readChanges } from '../../store/changes.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readKeyRecord } from '../../store/key-record.ts';
import { readLeaks } from '../../store/leaked-secrets.ts';
import { readCurrentLayout } from '../../store/retired-keys.ts';
import { labelledInventory } from '../export/inventory.ts';

const FINDING: Finding = {
  kind: 'Unexported',
  message:
    'no export holds the new encryption key, which is stored only in this cluster, so later etcd snapshots cannot be opened',
  targets: ['etcd-encryption'],
};

/**
 * A leak response in the controller's own cluster switches the encryption key without waiting for an export. This finds
 * such a key until an export holds it. The caller has read the store's state.
 */
export async function unexportedKeyFindings(
  store: ClusterStore,
  operations: readonly TalosOperation[],
  underWay: TalosOperation | undefined,
): Promise<Finding[]> {
  if (!store.isInside?.()) return [];
  const layout = await layoutInUse(store, underWay);
  const writer = writerFor(layout, 'secrets');
  const key = cipherFingerprint(writer);
  if (!isLocalKey(writer) || !(await cameWithoutWait(store, operations, key))) return [];
  const { isExported = false, inSnapshots = [] } = (await store.readExportsOfKey?.(key)) ?? {};
  const holdsKey = (sealed: Uint8Array): boolean => {
    const { keys = [], attached = [], pending = [] } = labelledInventory(sealed) ?? {};
    return [...keys, ...attached, ...pending].includes(key);
  };
  return isExported || (inSnapshots.some(holdsKey) && !hidesExport([layout])) ? [] : [FINDING];
}

/** From Issuing on, a rotation's key encrypts although the bundle does not have it yet. */
async function layoutInUse(store: ClusterStore, underWay: TalosOperation | undefined): Promise<EncryptionLayout> {
  const { bundle } = await store.readState();
  const isSwitched = underWay !== undefined && isAtLeast(underWay.status.stage, 'Issuing');
  const route = isSwitched ? (await readKeyRecord(store, bundle))?.encryption?.route : undefined;
  return route ? finalLayout(route) : readCurrentLayout(store, bundle);
}

/** Whether Ichor generated the key in an operation that did not wait for an export, because of a leak. */
async function cameWithoutWait(
  store: ClusterStore,
  operations: readonly TalosOperation[],
  key: string,
): Promise<boolean> {
  const change = (await readChanges(store, 'without-archive')).findLast(
    ({ target, from, to, outcome }) =>
      target === 'etcd-encryption' && to === key && from !== key && outcome !== 'abandoned',
  );
  if (change === undefined) return false;
  const operation = operations.find(({ metadata }) => metadata.uid === change.uid);
  if (operation !== undefined) return skipsExportWait(operation) && !suppliesKey(operation);
  // The operation has been deleted, but the list of leaked secrets outlives it.
  return (await readLeaks(store)).some(
    (leak) => leak.operation === change.operation || leak.fingerprint === change.from,
  );
}

function suppliesKey({ spec }: TalosOperation): boolean {
  return spec.keyRotation?.keyFrom !== undefined || spec.rotation?.to !== undefined;
}
