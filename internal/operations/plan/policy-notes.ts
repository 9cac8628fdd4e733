import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { keepsKey, revisionOfKey } from '../../../api/v1alpha1/key-source.ts';
import { cipherLabel } from '../../../pkg/machineconfig/index.ts';
import { pairPolicy } from '../../rotation/keys/pair.ts';
import { writerFor } from '../../rotation/keys/resources.ts';
import { type Note, notes } from '../../rotation/notes.ts';
import { keyLeftToPair } from '../../rotation/owner-steps/afterwards.ts';
import { noCopyWarning } from '../../store/directory/talosconfig-copies.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readCurrentLayout } from '../../store/retired-keys.ts';
import { trackedKeysNotes } from '../admission/tracked-keys.ts';

/** What the policies that govern a cluster mean for a rotation of it. */
export async function policyNotes(store: ClusterStore, operation: TalosOperation): Promise<Note[]> {
  const policies = (await store.policies?.()) ?? [];
  const changesKey = targetsOfOperation(operation).includes('etcd-encryption') && !keepsKey(operation.spec);
  const supplier = changesKey ? policies.find(({ suppliesKey }) => suppliesKey) : undefined;
  const names = policies.map(({ name }) => name).join(', ');
  return [
    ...(await trackedKeysNotes({ store, credentialDirectory: store.directory }, operation)),
    ...notes('risk', targetsOfOperation(operation).includes('talos') && (await noCopyWarning(store))),
    ...notes('risk', changesKey && pairPolicy(policies) === undefined && (await derivedKeyWarning(store))),
    ...notes(
      'check',
      keyLeftToPair(policies, operation),
      supplier &&
        `The policy ${supplier.name} supplies the encryption key. After this rotation it is blocked until you give it a new one.`,
    ),
    ...notes(
      'interruption',
      names !== '' && `Policies start nothing on this cluster until the rotation ends: ${names}.`,
    ),
  ];
}

/**
 * Warns if the encryption key was derived for an Active/Standby pair. It goes by the key's name, because a cluster
 * directory has no policies.
 */
async function derivedKeyWarning(store: ClusterStore): Promise<string | false> {
  const key = cipherLabel(writerFor(await readCurrentLayout(store, (await store.readState()).bundle), 'secrets'));
  return (
    revisionOfKey(key) > 0 &&
    `The key ${key} was derived for an Active/Standby pair. If this cluster is still a member, rotate through the pair's policy, or the Standby cannot read the Active's data.`
  );
}
