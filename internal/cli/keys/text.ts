import type { KeyIdentity, KeyRotationStatus } from '../../../api/v1alpha1/index.ts';
import { cipherLabel } from '../../../pkg/machineconfig/index.ts';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import { KEPT_KEYS_CHECK, PRUNED_KEYS_CHECK } from '../../rotation/keys/key-files.ts';
import { kmsUnchanged } from '../../rotation/keys/kms.ts';
import { PURGE_CHECK } from '../../rotation/keys/purged.ts';
import { CHANGED_OBJECTS_CHECK } from '../../rotation/keys/rewritten.ts';
import { skippedAsBroken } from '../../rotation/keys/workload-evidence.ts';

/** The key identifiers and the progress from a key rotation's status, as pairs of label and value. */
export function keyFacts({
  activeKey,
  targetKey,
  serviceAccount,
  rewrite,
  kmsKeyID,
  evidence,
}: KeyRotationStatus): (readonly [string, string])[] {
  const purge = evidence?.find(({ check }) => check === PURGE_CHECK);
  const facts = [
    activeKey && (['Active key', identityText(activeKey)] as const),
    targetKey && (['Target key', identityText(targetKey)] as const),
    kmsKeyID ? (['KMS key ID', kmsKeyID] as const) : undefined,
    serviceAccount &&
      (['Token key', `${shortFingerprint(serviceAccount.old)} to ${shortFingerprint(serviceAccount.new)}`] as const),
    rewrite && (['Rewritten', `${rewrite.done} of ${rewrite.total} objects`] as const),
    purge && (['Purged', purge.message] as const),
  ];
  return facts.filter((fact) => fact !== undefined);
}

function identityText(key: KeyIdentity): string {
  return key.provider === 'identity' ? 'none' : `${cipherLabel(key)} (${shortFingerprint(key.fingerprint)})`;
}

/** What a completed key rotation skipped or discarded. */
export function keyWarnings({ evidence }: KeyRotationStatus): string[] {
  const unpruned = evidence?.find(({ check }) => check === KEPT_KEYS_CHECK);
  const pruned = evidence?.find(({ check }) => check === PRUNED_KEYS_CHECK);
  const changed = evidence?.find(({ check }) => check === CHANGED_OBJECTS_CHECK);
  const skipped = skippedAsBroken({ evidence });
  const unchanged = kmsUnchanged({ evidence });
  return [
    unchanged && `Warning: ${unchanged}.`,
    changed && `Warning: admission changed objects during the rewrite. ${changed.message}`,
    skipped && `Warning: ${skipped}. Their pods get 401 until they are replaced or their token is renewed.`,
    unpruned && `Warning: ${unpruned.message}.`,
    pruned && `Warning: ${pruned.message}. Snapshots that need them can only be restored with an earlier export.`,
  ].filter((line) => line !== undefined);
}
