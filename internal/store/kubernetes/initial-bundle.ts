import type { TalosCluster } from '../../../api/v1alpha1/resources/index.ts';
import type { BundleDocument } from '../../../pkg/bundle/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { StoreError } from '../error.ts';
import { BUNDLE_FILE } from '../key-files.ts';
import { readExport } from '../read-export.ts';
import type { SecretObject } from './file-secrets.ts';
import { objectsOf, SECRET } from './objects.ts';
import { openPlainBundle } from './plain-bundle.ts';
import { recoverySecret } from './recovery-secret.ts';

/** The bundle in `spec.initialBundleSecretRef`, if that is set. Errors: `missing`, `malformed`, `BundleError`. */
export async function readInitialBundle(
  client: KubeClient,
  { metadata: { namespace }, spec }: TalosCluster,
): Promise<BundleDocument | undefined> {
  if (spec.initialBundleSecretRef === undefined) return undefined;
  const { name, key = BUNDLE_FILE } = spec.initialBundleSecretRef;
  const path = `Secret ${namespace}/${name}`;
  const encoded = (await objectsOf<SecretObject>(client, SECRET, namespace).get(name))?.data?.[key];
  if (encoded === undefined) throw new StoreError('missing', path, `not found, or it has no key ${key}`);
  const document = await openPlainBundle(Buffer.from(encoded, 'base64'), { path });
  // Report a damaged attachment here, so that it cannot stop a cluster that already has its keys.
  await readExport(document);
  return document;
}

/** Whether the bundle Secret or its recovery copy exists. */
export async function hasStoredKeys(client: KubeClient, { metadata, spec }: TalosCluster): Promise<boolean> {
  const secret = await objectsOf<SecretObject>(client, SECRET, metadata.namespace).get(spec.bundleSecretRef.name);
  return (secret ?? (await recoverySecret(client, metadata).read())) !== undefined;
}
