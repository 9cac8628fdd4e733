import type { EncryptionLayout } from '../../../pkg/machineconfig/index.ts';
import { fitsLegacyFields } from '../../../pkg/machineconfig/return-fields.ts';
import type { KeyContext } from './context.ts';

/** The name of the status entry that lists the retired keys that a rotation discarded. */
export const PRUNED_KEYS_CHECK = 'Pruning of retired keys';

/** The name of the status entry that says why a rotation kept more retired keys than its spec asks for. */
export const KEPT_KEYS_CHECK = 'Retired keys kept';

/** Warns that older snapshots may lose their key. */
export function pruningWarning({ spec: { keepRetiredKeys } }: KeyContext): string | false {
  return (
    keepRetiredKeys !== undefined &&
    `Ichor will prune all but the newest ${keepRetiredKeys} retired keys, those of listed backups and those that the last export lacks. Older snapshots from other tools will need an earlier export.`
  );
}

/** Warns that the rotation adds machine config documents that Talos 1.13 cannot load, which prevents a downgrade. */
export function rollbackWarning({ nodes }: KeyContext, final: EncryptionLayout): string | false {
  const isLegacy = nodes.some(
    ({ keys }) => keys.value.serviceAccount?.shape === 'legacy' && fitsLegacyFields(keys.value.layout),
  );
  if (!isLegacy) return false;
  return final.length === 0 || fitsLegacyFields(final)
    ? 'Do not roll back to Talos 1.13 during the rotation. Until it is complete, the configs have documents that need Talos 1.14.'
    : 'The new encryption settings need a KubeEtcdEncryptionConfig document. Talos 1.13 cannot load it, so you will not be able to roll back to that version.';
}
