import { readValues } from '../../store/changes.ts';
import type { ClusterStore } from '../../store/index.ts';
import { OperationError } from '../error.ts';
import { labelledInventory } from '../export/inventory.ts';

/**
 * A backup opens only with the cluster identity, which a controller in its own cluster stores inside that backup.
 * Returns the policy's export to copy beside it, if one holds that identity. Errors: `refused` if no export does.
 */
export async function exportForBackup(store: ClusterStore): Promise<Uint8Array | undefined> {
  const exports = await store.readIdentityExports?.();
  if (exports === undefined) return undefined;
  const identity = (await readValues(store, (await store.readBundle()).bundle))['cluster-identity'] ?? '';
  const copy = exports.ofPolicy.find((sealed) => {
    const held = labelledInventory(sealed);
    return held?.secrets['cluster-identity'] === identity || held?.pending.includes(identity);
  });
  if (copy !== undefined || exports.isExported) return copy;
  throw new OperationError(
    'refused',
    'nothing could open this backup: its key is the cluster identity, which is stored only in this cluster',
    'Run "ichor cluster bundle-export", store the file outside the cluster, and try again.',
  );
}
