import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { ROTATION_POLICY } from '../../../api/v1alpha1/resources/index.ts';
import { labelledInventory } from '../../../internal/operations/export/inventory.ts';
import { writerFor } from '../../../internal/rotation/keys/resources.ts';
import { exportRevisions, objectsOf } from '../../../internal/store/kubernetes/index.ts';
import { cipherFingerprint, readLayout } from '../../../pkg/machineconfig/index.ts';
import { CLUSTER } from '../journeys/controller/management.ts';
import { aManagedCluster } from './managed-cluster.ts';

export const KEY = { targets: ['etcd-encryption'] };
export const ROTATE = 'cluster rotate --only etcd-encryption --yes';
export const exported = { recipients: [await identityToRecipient(await generateX25519Identity())] };

export async function anOwnCluster() {
  const cluster = await aManagedCluster(0, 1, undefined, true);
  const { client, wait } = cluster.management;
  const policies = objectsOf(client, ROTATION_POLICY, CLUSTER.namespace);
  const revisions = () => exportRevisions(client, CLUSTER).list();
  const statusOf = async () => (await policies.get('keys')).status;
  return {
    ...cluster,
    wait,
    policies,
    revisions,
    /** The fingerprint of the key that encrypts new Secrets. */
    writer: () => cipherFingerprint(writerFor(readLayout(cluster.world.planes()[0].config, 'cp1'), 'secrets')),
    /** The keys that the age identity recovers from a snapshot. */
    inSnapshots: async () =>
      (await revisions()).flatMap(({ sealed }) => {
        const { keys, attached, pending } = labelledInventory(sealed);
        return [...keys, ...attached, ...pending];
      }),
    ready: async () => (await statusOf()).conditions.find(({ type }) => type === 'Ready'),
    rotated: async () => (await statusOf())?.clusters[0]?.lastRuns.map(({ kind }) => kind) ?? [],
    rotateKey: (keyRotation) =>
      cluster.operations.create('key', {
        spec: { clusterRef: { name: CLUSTER.name }, type: 'key-rotation', keyRotation: { ...KEY, ...keyRotation } },
      }),
  };
}
