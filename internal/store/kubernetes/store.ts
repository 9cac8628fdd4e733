import { join } from 'node:path';
import {
  BUNDLE_EXPORTED_ANNOTATION,
  TALOS_CLUSTER,
  TALOS_MACHINE,
  type TalosCluster,
  type TalosMachine,
} from '../../../api/v1alpha1/resources/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type KubeClient, type KubeRequest, readLease } from '../../../pkg/kube/index.ts';
import type { ClusterAccess } from '../access.ts';
import { openArchive, revokeArchive } from '../archive.ts';
import { BACKUP_KEYS_DOCUMENT } from '../backup-keys.ts';
import {
  readBundleFile,
  readClusterState,
  removeRecordFile,
  replaceBundleFile,
  replacedTalosCa,
  settlePreviousFiles,
  writeRecordFile,
} from '../directory/bundle-files.ts';
import { ENCRYPTION_PATCH_DOCUMENT, RECORD_DOCUMENTS } from '../documents.ts';
import { StoreError } from '../error.ts';
import type { ClusterStore, CredentialName } from '../store.ts';
import { auditStore } from './audit.ts';
import { type BundleTransaction, bundleSecret } from './bundle-secret.ts';
import { backupFingerprint, clusterLease, getCluster, joinDigest } from './clusters.ts';
import type { Management } from './connection.ts';
import { documentStore } from './documents.ts';
import { fileSecrets } from './file-secrets.ts';
import { listForCluster, type ObjectName, objectsOf } from './objects.ts';
import { operationStore } from './operations.ts';
import { ageFilesOnly } from './plain-bundle.ts';
import { recoverySecret } from './recovery-secret.ts';
import { type RetryPolicy, withRetry } from './retry.ts';

export interface KubernetesStoreOptions extends ObjectName {
  /** The cluster's Lease. Without it, records and the bundle cannot be changed. Once it is lost, nothing can. */
  readonly lock?: { isHeld(): boolean } | undefined;
  readonly retry?: RetryPolicy | undefined;
}

/** A cluster's state in custom resources and its bundle Secret. Failed API calls throw KubeErrors. */
export interface KubernetesStore extends ClusterStore, ObjectName {
  /** Errors: `missing`. */
  readCluster(): Promise<TalosCluster>;
  listMachines(): Promise<readonly TalosMachine[]>;
  access(): Promise<ClusterAccess>;
  /** The controller replica that the cluster's Lease names. */
  leaseHolder(): Promise<string | undefined>;
  /** Errors: `conflict` if the Secret went back to a bundle that a finished rotation replaced. */
  checkNotReverted(): Promise<void>;
  /** Identifies what a backup must hold: this bundle and the documents with further keys. */
  backupFingerprint(bundle: SecretsBundle): Promise<string>;
  /** Records that this bundle was exported, which clears `BundleBackupStale` if it is the current one. */
  markExported(bundle: SecretsBundle): Promise<void>;
}

const KEY_DOCUMENTS = [ENCRYPTION_PATCH_DOCUMENT, 'retired-keys.yaml'];

/** Makes no call before the first use. */
export function openKubernetesStore(
  management: Pick<Management, 'client'> & Partial<Pick<Management, 'followRotation'>>,
  options: KubernetesStoreOptions,
): KubernetesStore {
  const { namespace, name, lock, retry } = options;
  const where = `TalosCluster ${namespace}/${name}`;
  // The fence is inside the retry, so that it is checked before every attempt.
  const guarded = lock ? fenced(management.client, lock, where) : management.client;
  const client = retry ? withRetry(guarded, retry) : guarded;
  let secretName: string | undefined;

  async function readCluster(): Promise<TalosCluster> {
    const cluster = await getCluster(client, options);
    if (cluster === undefined) throw new StoreError('missing', where, 'not found. Check the name and the namespace');
    secretName = cluster.spec.bundleSecretRef.name;
    return cluster;
  }

  const secret = bundleSecret(
    client,
    options,
    async () => secretName ?? (await readCluster()).spec.bundleSecretRef.name,
  );
  const asHolder: BundleTransaction = (work) =>
    lock
      ? secret(work)
      : Promise.reject(new StoreError('not-locked', where, 'only the holder of its Lease may change its keys'));
  const documents = documentStore(client, options, secret);
  const archive = fileSecrets(client, options, 'archive');

  async function fingerprint(bundle: SecretsBundle): Promise<string> {
    const names = [BACKUP_KEYS_DOCUMENT, ...KEY_DOCUMENTS];
    const [backupKeys, ...others] = await Promise.all(names.map((each) => documents.readDocument(each)));
    // Join secrets count only after one was rotated, so the fingerprints of earlier exports stay valid.
    return backupFingerprint(bundle, backupKeys === undefined ? others : [...others, backupKeys, joinDigest(bundle)]);
  }

  const listMachines = (): Promise<readonly TalosMachine[]> =>
    listForCluster(objectsOf<TalosMachine>(client, TALOS_MACHINE, namespace), name);
  const writeCredential = (key: CredentialName, text: string): Promise<void> =>
    secret((at) => at.files.create(join(at.directory, key), Buffer.from(text)));

  async function readCredential(key: CredentialName): Promise<string | undefined> {
    const bytes = await secret((at) => at.files.read(join(at.directory, key)));
    return bytes && Buffer.from(bytes).toString('utf8');
  }

  return {
    namespace,
    name,
    ...operationStore(client, options),
    ...auditStore(client, options),
    ...documents,
    backupFingerprint: fingerprint,
    readCluster,
    endpoints: async () => (await readCluster()).spec.endpoints,
    listMachines,
    async access() {
      const [cluster, machines] = await Promise.all([readCluster(), listMachines()]);
      const overrides = machines.flatMap(({ spec }) => (spec.address ? [[spec.hostname, spec.address] as const] : []));
      return { nodeAddresses: Object.fromEntries(overrides), kubernetesEndpoint: cluster.spec.kubernetesEndpoint };
    },
    leaseHolder: async () => (await readLease(client, clusterLease(options)))?.holder || undefined,
    checkNotReverted: () =>
      secret(async (at) => {
        // A record holds the newer keys, and its rotation writes them to the bundle again.
        const files = await at.files.list(at.directory);
        if (['rotation.yaml', ...RECORD_DOCUMENTS].some((name) => files.includes(name))) return;
        await recoverySecret(client, options).refuseReplaced(at.directory, (await readBundleFile(at)).bundle);
      }),
    async markExported(bundle) {
      const annotations = { [BUNDLE_EXPORTED_ANNOTATION]: await fingerprint(bundle) };
      await objectsOf(client, TALOS_CLUSTER, namespace).patch(name, { metadata: { annotations } });
    },

    readArchive: () => openArchive(ageFilesOnly(archive), { ...documents, readBundle: () => secret(readBundleFile) }),
    readBundle: () => secret(readBundleFile),
    async readState() {
      const state = await secret(readClusterState);
      management.followRotation?.(where, state);
      return state;
    },
    writeRecord: (record) => asHolder((at) => writeRecordFile(at, record)),
    removeRecord: () => asHolder(removeRecordFile),
    replaceBundle: (expected, replacements) => asHolder((at) => replaceBundleFile(at, expected, replacements)),
    settlePrevious: (choice) =>
      asHolder(async (at) => {
        if (choice === 'Remove' && (await replacedTalosCa(at))) await revokeArchive(archive);
        await settlePreviousFiles(at, choice);
      }),

    readCredential,
    writeCredential,
    removeCredential: (key) => secret((at) => at.files.remove(join(at.directory, key))),
    writeTalosconfig: (text) => writeCredential('talosconfig', text),
    async readTalosconfig() {
      const text = await readCredential('talosconfig');
      if (text === undefined) throw new StoreError('missing', where, 'its bundle Secret holds no talosconfig');
      return text;
    },
  };
}

/** Checks the lock before a write, and again after it: the engine acts on a node as soon as its marker is stored. */
function fenced(client: KubeClient, lock: { isHeld(): boolean }, where: string): KubeClient {
  const problem = 'this replica no longer holds the Lease';
  return {
    ...client,
    async request<T>(request: KubeRequest): Promise<T> {
      if (request.method === 'GET') return client.request<T>(request);
      if (!lock.isHeld()) throw new StoreError('lock-lost', where, problem);
      const reply = await client.request<T>(request);
      if (!lock.isHeld()) throw new StoreError('lock-lost', where, problem, { outcome: 'unknown' });
      return reply;
    },
  };
}
