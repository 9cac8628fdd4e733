import { TARGETS } from '../../../api/v1alpha1/index.ts';
import type { TalosCluster, TalosClusterStatus } from '../../../api/v1alpha1/resources/index.ts';
import {
  type BundleDocument,
  differingTargets,
  type SecretsBundle,
  secretFingerprints,
} from '../../../pkg/bundle/index.ts';
import { isKubeError, type KubeClient } from '../../../pkg/kube/index.ts';
import { isOnRecoveryCopy } from '../../operations/export/registered.ts';
import { takeBundleSecret, takeInitialBundle } from '../../operations/register.ts';
import { relation, rotatedAt } from '../../rotation/history/order.ts';
import { keepChanges, readValues } from '../../store/changes.ts';
import { type ClusterHistory, readHistory } from '../../store/cluster-history.ts';
import { StoreError } from '../../store/index.ts';
import { BUNDLE_FILE, isKeyDocument } from '../../store/key-files.ts';
import {
  bundleDigest,
  bundleIn,
  exportSecretName,
  type KubernetesStore,
  keysIn,
  objectsOf,
  readInitialBundle,
  receiptsOfExport,
  SECRET,
  type SecretObject,
  type StoredKeys,
  unexportedIn,
} from '../../store/kubernetes/index.ts';
import { isBundleProblem } from '../bundle-problem.ts';
import { type Verdict, verdict } from '../conditions.ts';
import type { ControllerContext } from '../context.ts';
import { takeFromFormerNames } from './renamed.ts';
import { sharedSecretProblem } from './shared-secret.ts';
import { driftVerdict, exportCommand, type Nodes } from './status.ts';

/** A cluster's stored keys, together with its parsed bundle and the history of its rotations. */
export interface ClusterKeys extends StoredKeys {
  readonly bundle: SecretsBundle;
  /** The bundle in `spec.initialBundleSecretRef`, if it can be read. */
  readonly initial: BundleDocument | undefined;
  readonly history: ClusterHistory;
  readonly rotated: TalosClusterStatus['rotated'];
  /**
   * The store's files that no export contains, whether a user or a policy made it. Omits a running rotation's files.
   */
  readonly notBackedUp: readonly string[];
}

/**
 * Reads a cluster's keys, and keeps a finalizer on the Secrets whose keys have not been exported. Returns `problem` if
 * the cluster has no usable bundle.
 */
export async function loadKeys(
  { client, clusters }: ControllerContext,
  store: KubernetesStore,
  cluster: TalosCluster,
): Promise<{ keys: ClusterKeys; problem?: undefined } | { keys?: undefined; problem: Verdict }> {
  const shared = sharedSecretProblem(cluster, clusters.list());
  if (shared !== undefined) return { problem: verdict('False', 'BundleShared', shared) };
  try {
    await takeInitialBundle(client, cluster);
    const found = await store.protectKeys(cluster);
    const { bundle } = await store.readState();
    const before = await readHistory(store);
    // The condition BundleSecretStale reports an initial bundle that cannot be read.
    const initial = await readInitialBundle(client, cluster).catch(() => undefined);
    const isTaken = await takeBundleSecret(store, cluster, found, before, initial);
    const isRenamed =
      cluster.status?.bundleFingerprint === undefined && (await takeFromFormerNames(client, store, found));
    const stored = isTaken || isRenamed ? await store.protectKeys(cluster) : found;
    // Once per cluster, copy the past changes of secrets from the other stored files into the cluster's history, before
    // a retention limit or a user deletes those files.
    const history = before.recalled ? before : { ...before, changes: await keepChanges(store) };
    const values = await readValues(store, bundle);
    const rotated = TARGETS.flatMap((name) => {
      const fingerprint = values[name] ?? '';
      const at = rotatedAt(history.changes, name, fingerprint);
      return at === undefined ? [] : { name, fingerprint, at };
    });
    return {
      keys: { ...stored, bundle, initial, history, rotated, notBackedUp: await notBackedUp(client, cluster, stored) },
    };
  } catch (error) {
    if (!isBundleProblem(error) && !(error instanceof StoreError) && !isKubeError(error, 'forbidden')) throw error;
    return { problem: verdict('False', 'BundleUnavailable', error.message) };
  }
}

async function notBackedUp(client: KubeClient, { metadata }: TalosCluster, keys: StoredKeys): Promise<string[]> {
  const lasting = keys.unexported.filter((name) => name === BUNDLE_FILE || isKeyDocument(name));
  if (lasting.length === 0) return [];
  const exported = await objectsOf<SecretObject>(client, SECRET, metadata.namespace).get(
    exportSecretName(metadata.name),
  );
  return unexportedIn(keys.files, receiptsOfExport(exported)).filter((name) => lasting.includes(name));
}

/** The BundleSecretStale condition: whether a Secret that a GitOps tool may sync differs from the bundle in use. */
export async function secretVerdict(
  { client }: ControllerContext,
  cluster: TalosCluster,
  keys: ClusterKeys | undefined,
  nodes: Nodes,
): Promise<Verdict> {
  if (keys === undefined) return verdict('Unknown', 'BundleUnavailable', 'the bundle has not been read');
  const { copies, bundle } = keys;
  const advice = (other: SecretsBundle | undefined): string =>
    other === undefined || mayOverwrite(keys, other, nodes)
      ? `Update its source from: ${exportCommand(cluster.metadata)}`
      : 'Its keys may be the newer ones, so do not overwrite it. Ichor takes them once every node is seen to use them. See status.next';
  if (isOnRecoveryCopy(copies)) {
    const other = await bundleIn(keysIn(copies.secret));
    const state = copies.standing === 'reverted' ? 'holds other keys' : 'is missing or invalid';
    const message = `the Secret ${copies.name} ${state}, so Ichor uses the Secret ${cluster.metadata.name}.recovery`;
    return verdict('True', 'SecretReverted', `${message}. ${advice(other)}`);
  }
  try {
    const initial = await readInitialBundle(client, cluster);
    if (initial !== undefined && bundleDigest(initial.bundle) !== bundleDigest(bundle)) {
      const message = `${initial.path} holds other keys than the Secret ${copies.name}`;
      return verdict('True', 'InitialBundleOutdated', `${message}. ${advice(initial.bundle)}`);
    }
  } catch (error) {
    if (!isBundleProblem(error)) throw error;
    return verdict('True', 'InitialBundleOutdated', error.message);
  }
  return verdict('False', 'SecretCurrent', `the Secret ${copies.name} holds the keys in use`);
}

/**
 * Whether the bundle in use may overwrite `other`. `other` could be the only copy of a live key, so the nodes must
 * match the bundle in use, or the history must show that `other` is older.
 */
function mayOverwrite({ bundle, history }: ClusterKeys, other: SecretsBundle, nodes: Nodes): boolean {
  if (driftVerdict(nodes).status === 'False') return true;
  const [ours, theirs] = [secretFingerprints(bundle), secretFingerprints(other)];
  return differingTargets(bundle, other).every(
    (target) => relation(history.changes, target, ours[target] ?? '', theirs[target] ?? '') === 'node-is-behind',
  );
}
