import { createHash } from 'node:crypto';
import {
  ShortName,
  TALOS_CLUSTER,
  type TalosCluster,
  TalosClusterSpec,
} from '../../../api/v1alpha1/resources/index.ts';
import { bundleFields, exportFingerprint, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { StoreError } from '../error.ts';
import { BUNDLE_FILE } from '../key-files.ts';
import type { SecretObject } from './file-secrets.ts';
import { labelsFor, type ObjectName, objectsOf, SECRET } from './objects.ts';
import { openPlainBundle } from './plain-bundle.ts';

/** The clusters of one namespace, or of all. */
export function listClusters(client: KubeClient, namespace?: string): Promise<readonly TalosCluster[]> {
  return objectsOf<TalosCluster>(client, TALOS_CLUSTER, namespace).list();
}

export function getCluster(client: KubeClient, { namespace, name }: ObjectName): Promise<TalosCluster | undefined> {
  return objectsOf<TalosCluster>(client, TALOS_CLUSTER, namespace).get(name);
}

/** The Lease that a controller holds while it works on the cluster. */
export function clusterLease({ namespace, name }: ObjectName): ObjectName {
  return { namespace, name: `ichor-${name}` };
}

/** A digest that changes when any CA or key in the bundle is rotated, or one of the documents changes. */
export function backupFingerprint(bundle: SecretsBundle, documents: readonly (string | undefined)[] = []): string {
  const keys = [bundle.secretboxEncryptionSecret?.expose(), bundle.aescbcEncryptionSecret?.expose()];
  const parts = [exportFingerprint(bundle), bundle.serviceAccount.fingerprint, ...keys, ...documents];
  return createHash('sha256').update(parts.join('\n')).digest('hex');
}

/** Changes with every secret in the bundle, and not with its formatting. */
export function bundleDigest(bundle: SecretsBundle): string {
  return createHash('sha256')
    .update(JSON.stringify(bundleFields(bundle)))
    .digest('hex')
    .slice(0, 16);
}

export interface Registration extends ObjectName {
  readonly endpoints: readonly string[];
  readonly kubernetesEndpoint?: string | undefined;
  readonly proxyUrl?: string | undefined;
  /** The unencrypted `secrets.yaml`. */
  readonly bundle: Uint8Array;
  /** Stores what belongs with the bundle. It runs first, because an operation may start once the bundle exists. */
  readonly prepare?: () => Promise<unknown>;
}

/**
 * Creates the Secret `NAME-bundle` and the TalosCluster. Repeating it with the same keys only updates the addresses.
 * Errors: `exists` if the Secret holds other keys, `malformed` for an invalid name or endpoint.
 */
export async function registerCluster(client: KubeClient, registration: Registration): Promise<TalosCluster> {
  const { namespace, name, endpoints, kubernetesEndpoint, proxyUrl } = registration;
  const where = `TalosCluster ${namespace}/${name}`;
  if (!ShortName.safeParse(name).success) {
    throw new StoreError('malformed', where, 'the name must be at most 63 lower-case letters, digits and dashes');
  }
  if (!TalosClusterSpec.shape.endpoints.safeParse(endpoints).success) {
    throw new StoreError(
      'malformed',
      where,
      'needs 1 to 64 endpoints, each an IP address or host name with an optional port',
    );
  }
  const clusters = objectsOf<TalosCluster>(client, TALOS_CLUSTER, namespace);
  const present = await clusters.get(name);
  const bundleSecretRef = present?.spec.bundleSecretRef ?? { name: `${name}-bundle` };
  await ensureBundleSecret(client, registration, bundleSecretRef.name);
  const spec = { endpoints, bundleSecretRef, kubernetesEndpoint, proxyUrl };
  return present ? clusters.patch(name, { spec }) : clusters.create(name, { spec });
}

/** Creates a bundle Secret, unless it exists with the same keys. Errors: `exists` if it holds other keys. */
export async function ensureBundleSecret(
  client: KubeClient,
  { namespace, name, bundle, prepare }: Omit<Registration, 'endpoints'>,
  secretName: string,
): Promise<void> {
  const secrets = objectsOf<SecretObject>(client, SECRET, namespace);
  const path = `Secret ${namespace}/${secretName}`;
  const given = await openPlainBundle(bundle, { path: BUNDLE_FILE });
  const present = await secrets.get(secretName);
  if (present === undefined) {
    await prepare?.();
    const data = { [BUNDLE_FILE]: Buffer.from(bundle).toString('base64') };
    await secrets.create(secretName, { metadata: { labels: labelsFor(name, 'bundle') }, data });
    return;
  }
  const stored = await openPlainBundle(Buffer.from(present.data?.[BUNDLE_FILE] ?? '', 'base64'), { path });
  if (bundleDigest(stored.bundle) !== bundleDigest(given.bundle)) {
    throw new StoreError(
      'exists',
      path,
      'already holds different keys, which may be the only copy. Nothing was changed',
    );
  }
  await prepare?.();
}
