import { hash } from 'node:crypto';
import type { DeterministicSpec, EncryptionPolicy, PairKeys } from '../../../api/v1alpha1/resources/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import {
  type Cipher,
  cipherFingerprint,
  cipherLabel,
  type EncryptionLayout,
  isLocalKey,
  readLayout,
} from '../../../pkg/machineconfig/index.ts';
import { encryptionKey } from '../../engine/leaks/held.ts';
import { type ClusterContext, type ClusterView, firstAnswer } from '../../operations/cluster-view.ts';
import type { ObservedCluster } from '../../policy/index.ts';
import { replacementOf } from '../../rotation/history/order.ts';
import { keyedResources, writerFor } from '../../rotation/keys/resources.ts';
import { readClusterIdDigests } from '../../store/backup-keys.ts';
import { readChanges } from '../../store/changes.ts';
import { objectsOf } from '../../store/kubernetes/index.ts';
import type { PolicyKeys } from './material.ts';

/** What a policy reads from a Talos cluster itself. */
export type LiveFacts = Pick<
  ObservedCluster,
  'side' | 'keys' | 'matchesSettings' | 'keyReplacedBy' | 'kmsKeyChanged' | 'exportProblem' | 'erasures' | 'unavailable'
>;

async function viaKubernetes<T>({ view }: ClusterContext, work: (client: KubeClient) => Promise<T>): Promise<T> {
  return view.session.anyKube(await view.controlPlanes(), work);
}

/**
 * Detects a cluster's role in its pair. It is the Standby while the ConfigMap or workload that `standbyMarker` names
 * exists in it and is not scaled to zero.
 */
export async function detectSide(
  cluster: ClusterContext,
  name: string,
  { standbyMarker }: DeterministicSpec,
): Promise<LiveFacts> {
  const { kind, namespace } = standbyMarker;
  const type = { kind, apiVersion: kind === 'ConfigMap' ? 'v1' : 'apps/v1', plural: `${kind.toLowerCase()}s` };
  const marker = await viaKubernetes(cluster, (client) =>
    objectsOf<{ spec?: { replicas?: number } }>(client, type, namespace).get(standbyMarker.name),
  );
  const { bundle } = await cluster.store.readBundle();
  const role = marker === undefined || marker.spec?.replicas === 0 ? 'Active' : 'Standby';
  // Build the cluster's name within the pair from its original cluster ID. If a rotation of the ID changed that name,
  // the cluster would mistake the status that it published earlier for the other cluster's.
  const [firstIdentity] = await readClusterIdDigests(cluster.store, bundle);
  const keys = await liveLayout(cluster.view).then(pairKeysOf, () => undefined);
  return { side: { role, member: `${name}-${firstIdentity.slice(0, 8)}` }, keys };
}

/**
 * The IDs of the keys that an encryption config writes and reads with. Two keys with the same ID can read each other's
 * ciphertexts.
 */
export function pairKeysOf(layout: EncryptionLayout): PairKeys {
  const idsOf = (ciphers: readonly Cipher[]): string[] => {
    const keyed = ciphers.filter(({ provider }) => provider !== 'identity');
    return [...new Set(keyed.map((each) => `${cipherLabel(each)} ${cipherFingerprint(each).slice(0, 16)}`))].sort();
  };
  return {
    writes: idsOf(layout.flatMap(({ ciphers }) => ciphers.slice(0, 1))),
    reads: idsOf(layout.flatMap(({ ciphers }) => ciphers)),
  };
}

/** Whether a cluster already matches the policy's encryption settings, so that it can be adopted without a rotation. */
export async function compareSettings(
  { store, view }: ClusterContext,
  spec: EncryptionPolicy,
  material: PolicyKeys,
): Promise<LiveFacts> {
  const supplied = material.key && encryptionKey(material.key).fingerprint;
  const change = supplied && replacementOf(await readChanges(store, 'without-archive'), 'etcd-encryption', supplied);
  return {
    matchesSettings: matchesSettings(await liveLayout(view), spec, material),
    ...(change && { keyReplacedBy: change.operation || '(unknown)' }),
  };
}

/** The encryption rules of the first control plane that answers. */
export async function liveLayout(view: ClusterView): Promise<EncryptionLayout> {
  return firstAnswer(await view.controlPlanes(), (machine) =>
    view.session.talos(machine, async (client) =>
      readLayout((await client.configuration('active')).config.expose(), machine.name),
    ),
  );
}

/** The resources that a cluster encrypts besides Secrets and the `listed` ones. */
export function unlistedResources(layout: EncryptionLayout, listed: readonly string[]): string[] {
  return keyedResources(layout).filter(
    (each) => each !== 'secrets' && !listed.includes(each) && writerFor(layout, each).provider !== 'identity',
  );
}

/**
 * Whether the encryption config matches the policy. Always false with a backup key or a KMS, where only rewriting the
 * objects establishes which key encrypts them.
 */
export function matchesSettings(
  layout: EncryptionLayout,
  { provider, resources = [] }: EncryptionPolicy,
  { key, backupKey }: PolicyKeys,
): boolean {
  if (backupKey !== undefined) return false;
  return ['secrets', ...resources].every((resource) => {
    const writer = writerFor(layout, resource);
    return (
      isLocalKey(writer) && writer.provider === (provider ?? writer.provider) && (key?.equals(writer.secret) ?? true)
    );
  });
}

/** Whether the KMS plugin now uses a key other than `keyId`, which the objects in etcd were last verified with. */
export async function compareKmsKey(cluster: ClusterContext, provider: string, keyId: string): Promise<LiveFacts> {
  const metrics = await viaKubernetes(cluster, (client) =>
    client.request<string>({ method: 'GET', path: '/metrics', reply: 'text', doing: 'read the KMS key ID' }),
  );
  return { kmsKeyChanged: kmsKeyChanged(metrics, provider, keyId) };
}

/**
 * Whether the latest key ID that a KMS plugin reported differs from `keyId`. The metrics of kube-apiserver have a hash
 * of each reported key ID, and the time of its last report.
 */
export function kmsKeyChanged(metrics: string, provider: string, keyId: string): boolean {
  const samples = metrics.matchAll(
    /^apiserver_envelope_encryption_key_id_hash_status_last_timestamp_seconds\{(.*)\} (\S+)$/gm,
  );
  const [latest] = [...samples]
    .filter(([, labels]) => labels?.includes(`provider_name="${provider}"`))
    .sort((a, b) => Number(b[2]) - Number(a[2]));
  return latest !== undefined && !latest[0].includes(`key_id_hash="sha256:${hash('sha256', keyId)}"`);
}
