import type { KubeClient } from '../../../pkg/kube/index.ts';
import { StoreError } from '../error.ts';
import { BUNDLE_FILE } from '../key-files.ts';
import { bundleDigest } from './clusters.ts';
import { checkStored, type SecretObject } from './file-secrets.ts';
import { bundleIn, digestsOf, type KeyCopies, keysIn, REPLACED_ANNOTATION } from './key-copies.ts';
import { hasMetadata, holdFor, type SecretData } from './key-hold.ts';
import { labelsFor, type ObjectName, objectsOf, SECRET } from './objects.ts';

/** The annotation that names the bundle Secret, so that an export can find it after the TalosCluster is deleted. */
const BUNDLE_SECRET_ANNOTATION = 'ichor.maesh.dev/bundle-secret';
const REMEMBERED = 1_000;

/**
 * The Secret `CLUSTER.recovery`. A GitOps tool or a person may revert or delete the bundle Secret, so every change to
 * the keys is stored here first. Writes fail with a conflict if the Secret has changed since `copies` was read.
 */
export interface RecoverySecret {
  readonly name: string;
  read(): Promise<SecretObject | undefined>;
  /** Stores these files in place of `copies.keys`. */
  write(copies: KeyCopies, keys: SecretData, bundleSecret: string): Promise<void>;
  /** Brings the finalizer and the annotations in line with `copies`. */
  updateHold(copies: KeyCopies): Promise<void>;
  /** Copies the recovery Secret, or else the bundle Secret, before its keys are overwritten. Returns the copy's name. */
  setAside(copies: KeyCopies): Promise<string>;
}

export function recoverySecret(client: KubeClient, cluster: ObjectName): RecoverySecret {
  const secrets = objectsOf<SecretObject>(client, SECRET, cluster.namespace);
  const name = `${cluster.name}.recovery`;
  const labels = labelsFor(cluster.name, 'recovery');
  const where = `Secret ${cluster.namespace}/${name}`;
  const listed = (digests: readonly string[]): Record<string, string> => ({
    [REPLACED_ANNOTATION]: [...new Set(digests)].slice(0, REMEMBERED).join(),
  });

  return {
    name,
    read: () => secrets.get(name),
    async write(copies, keys, bundleSecret) {
      const { recovery, receipts } = copies;
      const hold = holdFor(recovery, keys, receipts);
      const replaced = listed(await replacedAfter(copies, keys));
      const annotations = { ...hold.annotations, ...replaced, [BUNDLE_SECRET_ANNOTATION]: bundleSecret };
      const metadata = { ...hold, labels, annotations };
      const data = { ...Object.fromEntries(Object.keys(keysIn(recovery)).map((key) => [key, null])), ...keys };
      if (recovery) await secrets.patch(recovery, { metadata, data });
      else await secrets.create(name, { metadata, data: keys });
      const stored = await secrets.get(name);
      // Verify the write, unless it removed the last finalizer of a terminating Secret, which then disappeared.
      if (stored !== undefined || hold.finalizers.length > 0) checkStored(where, stored, data);
    },
    async updateHold({ recovery, receipts, replaced }) {
      if (recovery === undefined) return;
      const hold = holdFor(recovery, keysIn(recovery), receipts);
      const metadata = { ...hold, annotations: { ...hold.annotations, ...listed(replaced) } };
      if (!hasMetadata(recovery, metadata)) await secrets.patch(recovery, { metadata });
    },
    async setAside({ secret, recovery = secret, receipts }) {
      if (recovery === undefined) throw new StoreError('missing', where, 'not found');
      const { uid, resourceVersion } = recovery.metadata;
      const copy = `${name}.${uid.slice(0, 8)}-${resourceVersion}`;
      const data = keysIn(recovery);
      if ((await secrets.get(copy)) === undefined)
        await secrets.create(copy, { metadata: { ...holdFor(undefined, data, receipts), labels }, data });
      return copy;
    },
  };
}

/** The bundle Secret that a recovery Secret was written for. Earlier releases did not record it. */
export function bundleSecretOf(recovery: SecretObject): string | undefined {
  return recovery.metadata.annotations?.[BUNDLE_SECRET_ANNOTATION];
}

async function replacedAfter({ keys: before, recovery, replaced }: KeyCopies, after: SecretData): Promise<string[]> {
  const earlier = [before, keysIn(recovery)].filter((each) => each[BUNDLE_FILE] !== after[BUNDLE_FILE]);
  const bundles = (await Promise.all(earlier.map(bundleIn))).filter((each) => each !== undefined);
  if (bundles.length === 0) return [...replaced];
  // Never list the new bundle as superseded: a rotation may return to a key that the user supplied earlier.
  const bundle = await bundleIn(after);
  const current = bundle === undefined ? [] : digestsOf(bundle);
  return [...bundles.map(bundleDigest), ...replaced].filter((digest) => !current.includes(digest));
}
