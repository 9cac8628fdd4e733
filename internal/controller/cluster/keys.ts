import { EXPORT_RECEIPTS_ANNOTATION, type TalosCluster } from '../../../api/v1alpha1/resources/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { isKubeError, type KubeClient } from '../../../pkg/kube/index.ts';
import { isOnRecoveryCopy } from '../../operations/export/registered.ts';
import { takeBundleSecret, takeInitialBundle } from '../../operations/register.ts';
import { type ClusterHistory, readHistory } from '../../store/cluster-history.ts';
import { StoreError } from '../../store/index.ts';
import { BUNDLE_FILE, isKeyDocument } from '../../store/key-files.ts';
import {
  bundleDigest,
  type KubernetesStore,
  objectsOf,
  readInitialBundle,
  SECRET,
  type SecretObject,
  type StoredKeys,
  unexportedIn,
} from '../../store/kubernetes/index.ts';
import { isBundleProblem } from '../bundle-problem.ts';
import { type Verdict, verdict } from '../conditions.ts';
import type { ControllerContext } from '../context.ts';
import { sharedSecretProblem } from './shared-secret.ts';
import { exportCommand } from './status.ts';

/** The keys that the controller works with. */
export interface ClusterKeys extends StoredKeys {
  readonly bundle: SecretsBundle;
  readonly history: ClusterHistory;
  /** The unexported files that a policy's export does not hold either. A rotation's own files are left out. */
  readonly notBackedUp: readonly string[];
}

/** Reads a cluster's keys and protects those that are not exported, or says why the cluster has none to work with. */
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
    const history = await readHistory(store);
    const stored = (await takeBundleSecret(store, cluster, found, history)) ? await store.protectKeys(cluster) : found;
    return { keys: { ...stored, bundle, history, notBackedUp: await notBackedUp(client, cluster, stored) } };
  } catch (error) {
    if (!isBundleProblem(error) && !(error instanceof StoreError) && !isKubeError(error, 'forbidden')) throw error;
    return { problem: verdict('False', 'BundleUnavailable', error.message) };
  }
}

async function notBackedUp(client: KubeClient, { metadata }: TalosCluster, keys: StoredKeys): Promise<string[]> {
  const lasting = keys.unexported.filter((name) => name === BUNDLE_FILE || isKeyDocument(name));
  if (lasting.length === 0) return [];
  const exported = await objectsOf<SecretObject>(client, SECRET, metadata.namespace).get(`${metadata.name}-export`);
  const receipts = exported?.metadata.annotations?.[EXPORT_RECEIPTS_ANNOTATION]?.split(',') ?? [];
  return unexportedIn(keys.files, receipts).filter((name) => lasting.includes(name));
}

/** Whether a Secret that a GitOps tool may sync holds other keys than the ones in use. */
export async function secretVerdict(
  { client }: ControllerContext,
  cluster: TalosCluster,
  keys: ClusterKeys | undefined,
): Promise<Verdict> {
  if (keys === undefined) return verdict('Unknown', 'BundleUnavailable', 'the bundle has not been read');
  const { copies, bundle } = keys;
  const advice = `Update its source from: ${exportCommand(cluster.metadata)}`;
  if (isOnRecoveryCopy(copies)) {
    const state = copies.standing === 'reverted' ? 'holds outdated keys' : 'is missing or invalid';
    const message = `the Secret ${copies.name} ${state}, so Ichor uses the Secret ${cluster.metadata.name}.recovery`;
    return verdict('True', 'SecretReverted', `${message}. ${advice}`);
  }
  try {
    const initial = await readInitialBundle(client, cluster);
    if (initial !== undefined && bundleDigest(initial.bundle) !== bundleDigest(bundle))
      return verdict('True', 'InitialBundleOutdated', `${initial.path} does not hold the keys in use. ${advice}`);
  } catch (error) {
    if (!isBundleProblem(error)) throw error;
    return verdict('True', 'InitialBundleOutdated', error.message);
  }
  return verdict('False', 'SecretCurrent', `the Secret ${copies.name} holds the keys in use`);
}
