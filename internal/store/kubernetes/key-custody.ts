import {
  BUNDLE_EXPORTED_ANNOTATION,
  EXPORT_RECEIPTS_ANNOTATION,
  TALOS_CLUSTER,
  type TalosCluster,
} from '../../../api/v1alpha1/resources/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { isKubeError, type KubeClient } from '../../../pkg/kube/index.ts';
import { ENCRYPTION_PATCH_DOCUMENT } from '../documents.ts';
import { BUNDLE_FILE, isKeyDocument } from '../key-files.ts';
import { RETIRED_KEYS_DOCUMENT } from '../retired-keys.ts';
import type { BundleSecret, NamedCopies } from './bundle-secret.ts';
import { backupFingerprint, bundleDigest, getCluster } from './clusters.ts';
import type { SecretObject } from './file-secrets.ts';
import { bundleIn, bundleOnly } from './key-copies.ts';
import { hasMetadata, holdFor, receiptsOf, type SecretData, storedReceipts, unexportedIn } from './key-hold.ts';
import { labelsFor, type ObjectName, objectsOf, retryOnConflict, SECRET, selectorOf } from './objects.ts';
import { bundleSecretOf, recoverySecret } from './recovery-secret.ts';

/** All of a cluster's files that hold keys. The bundle and the rotation records are read together, so they match. */
export interface StoredKeys {
  readonly copies: NamedCopies;
  readonly files: SecretData;
  /** The names of the files that have not been exported. */
  readonly unexported: readonly string[];
}

/** Tracks which keys have been exported, and keeps the Secrets that hold the others from being deleted. */
export interface KeyCustody {
  readKeys(): Promise<StoredKeys>;
  /** Records that these files were exported, and removes the finalizer from each Secret that holds no other keys. */
  markExported(files: SecretData, lastingKeys?: readonly string[]): Promise<void>;
  exportedKeys(): Promise<readonly string[]>;
  /** Records the current content of the named key files as exported. Unlike `markExported`, it needs no bundle. */
  releaseDocuments(names: readonly string[]): Promise<void>;
  /**
   * Marks the files whose digests are annotated on the TalosCluster as exported, and restores any missing finalizer on
   * the Secrets.
   */
  protectKeys(cluster: TalosCluster): Promise<StoredKeys>;
  /**
   * Makes the bundle Secret or the recovery Secret authoritative. Call it only after checking that the nodes use that
   * Secret's bundle. See {@link BundleSecret.prefer}.
   */
  readonly preferCopy: BundleSecret['prefer'];
}

interface KeyDocument {
  readonly secret: SecretObject;
  readonly data: SecretData;
}

export function keyCustody(client: KubeClient, cluster: ObjectName, bundle: BundleSecret): KeyCustody {
  const secrets = objectsOf<SecretObject>(client, SECRET, cluster.namespace);

  async function readDocuments(): Promise<KeyDocument[]> {
    const listed = await secrets.list(selectorOf(labelsFor(cluster.name, 'document')));
    return listed.flatMap((secret) => {
      const { data = {} } = secret;
      return Object.keys(data).some(isKeyDocument) ? [{ secret, data }] : [];
    });
  }

  async function readKeys(): Promise<StoredKeys> {
    // Read the bundle before the other key files. A rotation writes them first, so none is then older than the bundle.
    const copies = await bundle.read();
    return keysOf(copies, await readDocuments());
  }

  const holdDocuments = (added: (data: SecretData) => readonly string[], isNeeded: boolean = false): Promise<void> =>
    retryOnConflict(async () => {
      for (const { secret, data } of await readDocuments()) {
        const metadata = holdFor(secret, data, [...(storedReceipts(secret) ?? []), ...added(data)], isNeeded);
        if (!hasMetadata(secret, metadata)) await secrets.patch(secret, { metadata });
      }
    });

  async function updateHolds(added: readonly string[]): Promise<void> {
    // While the bundle is unexported, keep the finalizers of the other key Secrets too, because its export needs them.
    const { keys, receipts } = await bundle.read();
    const isExportDue = unexportedIn(keys, [...receipts, ...added]).length > 0;
    await bundle.updateHold(added);
    await holdDocuments((data) => receiptsOf(data).filter((each) => added.includes(each)), isExportDue);
  }

  return {
    readKeys,
    preferCopy: bundle.prefer,
    releaseDocuments: (names) => holdDocuments((data) => (names.some((name) => name in data) ? receiptsOf(data) : [])),
    exportedKeys: async () =>
      (await getCluster(client, cluster))?.metadata.annotations?.[EXPORT_RECEIPTS_ANNOTATION]?.split(',') ?? [],
    async markExported(files, lastingKeys = []) {
      const receipts = receiptsOf(files);
      const exported = await bundleIn(files);
      const annotations = {
        [EXPORT_RECEIPTS_ANNOTATION]: [...receipts, ...lastingKeys].join(),
        [BUNDLE_EXPORTED_ANNOTATION]: exported && fingerprintOfKeys(exported, files),
      };
      // Record the export on both the Secrets and the TalosCluster. Either write is enough: if the user may not change
      // Secrets, the controller updates them from the TalosCluster.
      const results = await Promise.allSettled([
        updateHolds(receipts),
        objectsOf(client, TALOS_CLUSTER, cluster.namespace).patch(cluster.name, { metadata: { annotations } }),
      ]);
      const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
      const unexpected = errors.find((error) => !isKubeError(error, 'forbidden', 'not-found'));
      if (unexpected !== undefined || errors.length === results.length) throw unexpected ?? errors[0];
    },
    async protectKeys({ metadata: { annotations = {} } }) {
      const copies = await bundle.read();
      const documents = await readDocuments();
      const handedIn = annotations[EXPORT_RECEIPTS_ANNOTATION]?.split(',') ?? [];
      const earlier = await receiptsOfEarlierRelease(copies, documents, annotations[BUNDLE_EXPORTED_ANNOTATION]);
      if (copies.recovery === undefined && storedReceipts(copies.secret) === undefined && documents.length === 0)
        return keysOf(copies, documents);
      await updateHolds([...handedIn, ...earlier]);
      return readKeys();
    },
  };
}

function keysOf(copies: NamedCopies, documents: readonly KeyDocument[]): StoredKeys {
  return {
    copies,
    files: Object.assign({}, ...documents.map(({ data }) => data), copies.keys),
    unexported: [
      ...unexportedIn(copies.keys, copies.receipts),
      ...documents.flatMap(({ secret, data }) => unexportedIn(data, storedReceipts(secret) ?? [])),
    ],
  };
}

/**
 * The digests of the files that count as exported in a store that an earlier release wrote. Earlier releases recorded
 * an export only as a fingerprint on the TalosCluster.
 */
async function receiptsOfEarlierRelease(
  copies: NamedCopies,
  documents: readonly KeyDocument[],
  exportedFingerprint: string | undefined,
): Promise<string[]> {
  if (storedReceipts(copies.recovery) ?? storedReceipts(copies.secret)) return [];
  const unmarked = documents.filter(({ secret }) => storedReceipts(secret) === undefined);
  const { files } = keysOf({ ...copies, keys: bundleOnly(copies.keys) }, unmarked);
  if (copies.replaced.length === 0) return receiptsOf(files);
  const bundle = await bundleIn(files);
  return bundle && fingerprintOfKeys(bundle, files) === exportedFingerprint ? receiptsOf(files) : [];
}

/** The value of `status.bundleFingerprint`. */
export function fingerprintOfKeys(bundle: SecretsBundle, files: SecretData): string {
  const first = [ENCRYPTION_PATCH_DOCUMENT, RETIRED_KEYS_DOCUMENT];
  const later = Object.keys(files).filter((name) => isKeyDocument(name) && !first.includes(name));
  const texts = [...first, ...later.sort()].map((name) => Buffer.from(files[name] ?? '', 'base64').toString('utf8'));
  // Include the join secrets only once one has been rotated, so that fingerprints from earlier releases stay valid.
  return backupFingerprint(bundle, later.length === 0 ? texts : [...texts, bundleDigest(bundle)]);
}

/** The bundle Secret of a cluster whose TalosCluster has been deleted, if its keys remain. */
export async function findBundleSecret(client: KubeClient, cluster: ObjectName): Promise<string | undefined> {
  const usual = `${cluster.name}-bundle`;
  const recovery = await recoverySecret(client, cluster).read();
  if (recovery !== undefined) return bundleSecretOf(recovery) ?? usual;
  const secret = await objectsOf<SecretObject>(client, SECRET, cluster.namespace).get(usual);
  return secret?.data?.[BUNDLE_FILE] === undefined ? undefined : usual;
}
