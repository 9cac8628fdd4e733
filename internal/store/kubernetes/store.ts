import { join } from 'node:path';
import type { RotationSource } from '../../../api/v1alpha1/index.ts';
import { TALOS_MACHINE, type TalosCluster, type TalosMachine } from '../../../api/v1alpha1/resources/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type KubeClient, type KubeRequest, readLease } from '../../../pkg/kube/index.ts';
import { type ClusterAccess, throughProxy } from '../access.ts';
import { openArchive, revokeArchive } from '../archive.ts';
import { type BundleDocuments, bundleDocuments } from '../bundle-documents.ts';
import { KEY_RECORD_DOCUMENT } from '../documents.ts';
import { StoreError } from '../error.ts';
import {
  detachBundleFile,
  readBundleFile,
  readClusterState,
  removeRecordFile,
  replaceBundleFile,
  unarchivedBundles,
  writeRecordFile,
} from '../files/bundle-files.ts';
import { replacedTalosCa, settlePreviousFiles } from '../files/settle-previous.ts';
import { CA_RECORD_FILE, isRecordFile } from '../key-files.ts';
import { readOwnerSteps } from '../owner-steps.ts';
import type { ClusterStore, CredentialName } from '../store.ts';
import { noteAdminExpiry } from './admin-expiry.ts';
import { auditStore } from './audit.ts';
import { type BundleTransaction, bundleSecret } from './bundle-secret.ts';
import { clusterLease, getCluster, listClusters } from './clusters.ts';
import type { Management } from './connection.ts';
import { documentStore } from './documents.ts';
import { readPolicyExports, receiptsOfExport, visibleRevisions } from './export-revisions.ts';
import { isIdentityExported, isKeyExported } from './exported-secrets.ts';
import { fileSecrets } from './file-secrets.ts';
import { type KeyCustody, keyCustody } from './key-custody.ts';
import { type SecretData, unexportedIn } from './key-hold.ts';
import { listForCluster, type ObjectName, objectsOf } from './objects.ts';
import { operationStore } from './operations.ts';
import { ownCluster } from './own-cluster.ts';
import { ageFilesOnly } from './plain-bundle.ts';
import { governingPolicies } from './policies.ts';
import { type RetryPolicy, withRetry } from './retry.ts';
import { readSourceSecret } from './source-secret.ts';
import { type HeldObject, releaseTerminating } from './terminating.ts';

/** How many unarchived bundles the bundle Secret keeps. Without a limit, it would grow until a rotation fails. */
const MOST_UNARCHIVED = 10;

export interface KubernetesStoreOptions extends ObjectName {
  /**
   * The cluster's Lease. Changing the records or the bundle requires it. Once the Lease is lost, every write is
   * refused.
   */
  readonly lock?: { isHeld(): boolean } | undefined;
  readonly retry?: RetryPolicy | undefined;
  /** The name of the bundle Secret, to read the keys of a cluster that has no TalosCluster. */
  readonly bundleSecret?: string | undefined;
  /** The registered clusters, if the caller watches them. */
  readonly registered?: (() => readonly TalosCluster[]) | undefined;
}

/** A cluster's state in custom resources and its bundle Secret. Failed API calls throw KubeErrors. */
export interface KubernetesStore extends ClusterStore, KeyCustody, ObjectName, Pick<BundleDocuments, 'stored'> {
  /** Reads the TalosCluster. Errors: `missing`. */
  readCluster(): Promise<TalosCluster>;
  listMachines(): Promise<readonly TalosMachine[]>;
  /** The bundle to rotate to, from a Secret in the cluster's namespace. */
  readSource(secret: NonNullable<RotationSource['secretRef']>): Promise<SecretsBundle>;
  access(): Promise<ClusterAccess>;
  /**
   * Whether the TalosCluster and its Secrets are stored in the very cluster that they manage. Known after `readState`.
   */
  isInside(): boolean;
  /** The other registered clusters that can be listed. Only those in the same namespace have a name. */
  otherClusters(): Promise<readonly { readonly name?: string; readonly store: KubernetesStore }[]>;
  /** The controller replica that the cluster's Lease names. */
  leaseHolder(): Promise<string | undefined>;
  /** Removes the controller's finalizers if the namespace is being deleted. See {@link releaseTerminating}. */
  releaseTerminating(): Promise<readonly HeldObject[]>;
}

const LEASE_LOST = 'this replica no longer holds the Lease';

/** Opens the store of one TalosCluster. It makes no API call until it is first used. */
export function openKubernetesStore(
  management: Pick<Management, 'client'> & Partial<Pick<Management, 'followRotation' | 'isOwnBundle'>>,
  options: KubernetesStoreOptions,
): KubernetesStore {
  const { namespace, name, lock, retry } = options;
  const where = `TalosCluster ${namespace}/${name}`;
  // The lock check is inside the retry, so that it runs before every attempt.
  const guarded = lock ? fenced(management.client, lock, where) : management.client;
  const client = retry ? withRetry(guarded, retry) : guarded;
  const own = ownCluster(management, client, namespace, where);
  let secretName = options.bundleSecret;

  async function readCluster(): Promise<TalosCluster> {
    const cluster = await getCluster(client, options);
    if (cluster === undefined) throw new StoreError('missing', where, 'not found. Check the name and the namespace');
    secretName = cluster.spec.bundleSecretRef.name;
    return cluster;
  }

  const copies = bundleSecret(
    client,
    options,
    async () => secretName ?? (await readCluster()).spec.bundleSecretRef.name,
  );
  const secret = copies.transact;
  const asHolder: BundleTransaction = (work) =>
    lock
      ? secret(work)
      : Promise.reject(new StoreError('not-locked', where, 'only the holder of its Lease may change its keys'));
  const { takeAttachments, ...documents } = bundleDocuments(documentStore(client, options, secret), {
    read: copies.lastBundle,
    detach: () => secret(detachBundleFile),
  });
  const archive = fileSecrets(client, options, 'archive');
  const listMachines = (): Promise<readonly TalosMachine[]> =>
    listForCluster(objectsOf<TalosMachine>(client, TALOS_MACHINE, namespace), name);

  async function readCredential(key: CredentialName): Promise<string | undefined> {
    const bytes = await secret((at) => at.files.read(join(at.directory, key)));
    return bytes && Buffer.from(bytes).toString('utf8');
  }

  /** The files of the bundle Secret, and the names of those that no owner's export holds. */
  async function readExported(): Promise<{ readonly keys: SecretData; readonly unexported: readonly string[] }> {
    const [{ keys, receipts }, handedIn] = await Promise.all([copies.read(), store.exportedKeys()]);
    return { keys, unexported: unexportedIn(keys, [...receipts, ...handedIn]) };
  }

  const store: KubernetesStore = {
    namespace,
    name,
    ...operationStore(client, options, (operation) => readOwnerSteps(store, operation)),
    ...auditStore(client, options),
    ...documents,
    ...keyCustody(client, options, copies),
    readCluster,
    isExportDue: async () => (await readExported()).unexported.some(isRecordFile),
    async isCaRecordExported() {
      const { keys, unexported } = await readExported();
      return CA_RECORD_FILE in keys && !unexported.includes(CA_RECORD_FILE);
    },
    readExportsOfKey: async (fingerprint) => ({
      isExported: await isKeyExported(store, fingerprint),
      inSnapshots: (await visibleRevisions(client, options)).map(({ sealed }) => sealed),
    }),
    async readKeyExport() {
      const [{ keys, receipts }, handedIn, revisions, policies] = await Promise.all([
        copies.read(),
        store.exportedKeys(),
        visibleRevisions(client, options),
        store.policies?.(),
      ]);
      const isAmong = (given: readonly string[]): boolean =>
        KEY_RECORD_DOCUMENT in keys && !unexportedIn(keys, given).includes(KEY_RECORD_DOCUMENT);
      return {
        isExported: isAmong([...receipts, ...handedIn]),
        isInSnapshots: isAmong(revisions.flatMap(receiptsOfExport)),
        policy: policies?.find(({ exports }) => exports)?.name,
      };
    },
    async readIdentityExports() {
      const { bundle } = await store.readState();
      if (!store.isInside()) return undefined;
      return {
        isExported: await isIdentityExported(store, bundle, await copies.read()),
        ofPolicy: await readPolicyExports(client, options),
      };
    },
    async checkLock() {
      if (lock?.isHeld() === false) throw new StoreError('lock-lost', where, LEASE_LOST);
    },
    releaseTerminating: () => releaseTerminating(client, options),
    endpoints: async () => (await readCluster()).spec.endpoints,
    listMachines,
    readSource: async (ref) => readSourceSecret(client, namespace, ref, (await secret(readBundleFile)).bundle),
    async access() {
      const [cluster, machines] = await Promise.all([readCluster(), listMachines()]);
      const overrides = machines.flatMap(({ spec }) => (spec.address ? [[spec.hostname, spec.address] as const] : []));
      const { kubernetesEndpoint, proxyUrl } = cluster.spec;
      return {
        nodeAddresses: Object.fromEntries(overrides),
        kubernetesEndpoint,
        ...throughProxy(proxyUrl, 'spec.proxyUrl'),
      };
    },
    policies: async () => governingPolicies(client, await readCluster()),
    async otherClusters() {
      const all =
        options.registered?.() ??
        (await listClusters(client)
          .catch(() => listClusters(client, namespace))
          .catch(() => []));
      return all
        .map(({ metadata }) => ({ namespace: metadata.namespace, name: metadata.name }))
        .filter((each) => each.namespace !== namespace || each.name !== name)
        .map((each) => ({
          ...(each.namespace === namespace && { name: each.name }),
          store: openKubernetesStore({ client: management.client }, each),
        }));
    },
    leaseRenewedAt: async () => (await readLease(client, clusterLease(options)))?.renewedAt,
    leaseHolder: async () => (await readLease(client, clusterLease(options)))?.holder || undefined,

    async readArchive() {
      const { document, unarchived } = await secret(async (at) => ({
        document: await readBundleFile(at),
        unarchived: await unarchivedBundles(at),
      }));
      const archived = await openArchive(ageFilesOnly(archive), { ...documents, readBundle: async () => document });
      return [...archived, ...unarchived];
    },
    readBundle: () => secret(readBundleFile),
    isInside: own.isOwn,
    async readState() {
      const state = await secret(readClusterState);
      await own.compare(state);
      return state;
    },
    writeRecord: (record) => asHolder((at) => writeRecordFile(at, record)),
    removeRecord: () => asHolder(removeRecordFile),
    async replaceBundle(expected, replacements) {
      await asHolder(readBundleFile);
      await takeAttachments();
      await asHolder((at) => replaceBundleFile(at, expected, replacements));
    },
    settlePrevious: (choice) =>
      asHolder(async (at) => {
        if (choice === 'Remove' && (await replacedTalosCa(at))) await revokeArchive(archive);
        await settlePreviousFiles(at, choice, MOST_UNARCHIVED);
      }),

    noteAdminExpiry: async (seen) => noteAdminExpiry(client, await readCluster(), seen),
    readCredential,
    async readTalosconfig() {
      const text = await readCredential('talosconfig');
      if (text === undefined) throw new StoreError('missing', where, 'its bundle Secret holds no talosconfig');
      return text;
    },
  };
  return store;
}

/**
 * Wraps a client so that it checks the lock before and after each write. The second check matters because the engine
 * changes a node as soon as it has recorded that step in the status.
 */
function fenced(client: KubeClient, lock: { isHeld(): boolean }, where: string): KubeClient {
  return {
    ...client,
    async request<T>(request: KubeRequest): Promise<T> {
      if (request.method === 'GET') return client.request<T>(request);
      if (!lock.isHeld()) throw new StoreError('lock-lost', where, LEASE_LOST);
      const reply = await client.request<T>(request);
      if (!lock.isHeld()) throw new StoreError('lock-lost', where, LEASE_LOST, { outcome: 'unknown' });
      return reply;
    },
  };
}
