import type { RotationSource } from '../../../api/v1alpha1/index.ts';
import { encryptionOf, extractBundle, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { StoreError } from '../error.ts';
import { BUNDLE_FILE } from '../key-files.ts';
import type { SecretObject } from './file-secrets.ts';
import { objectsOf, SECRET } from './objects.ts';

/** The data keys to try if the user names none. Cluster API keeps a bundle under `bundle`. */
const USUAL_KEYS = [BUNDLE_FILE, 'bundle'];

/**
 * Reads the bundle to rotate to from a Secret. Like the bundle Secret, it is never decrypted. Errors: `missing`,
 * `malformed`, or `BundleError`.
 */
export async function readSourceSecret(
  client: KubeClient,
  namespace: string,
  { name, key }: NonNullable<RotationSource['secretRef']>,
  current: SecretsBundle,
): Promise<SecretsBundle> {
  const where = `Secret ${namespace}/${name}`;
  const secret = await objectsOf<SecretObject>(client, SECRET, namespace).get(name);
  if (secret === undefined) throw new StoreError('missing', where, 'not found');
  const entries = Object.entries(secret.data ?? {});
  const wanted = key === undefined ? USUAL_KEYS : [key];
  const isOnly = key === undefined && entries.length === 1;
  const [found, encoded] = wanted.flatMap((each) => entries.filter(([name]) => isOnly || name === each))[0] ?? [];
  if (encoded === undefined) throw new StoreError('missing', where, `has no key ${wanted.join(' or ')}`);
  const [path, bytes] = [`${where} (${found})`, Buffer.from(encoded, 'base64')];
  const encryption = encryptionOf(bytes, path);
  if (encryption !== undefined)
    throw new StoreError('malformed', path, `is encrypted with ${encryption}. Store it decrypted`);
  return (await extractBundle(bytes, { path, successorOf: current })).document.bundle;
}
