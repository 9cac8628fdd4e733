import { randomBytes } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { type BundleCache, type BundleFiles, readBundleFile } from '../directory/bundle-files.ts';
import { StoreError } from '../error.ts';
import { checkStored, fileSecrets, type SecretObject } from './file-secrets.ts';
import { memoryFiles } from './memory-files.ts';
import { type ObjectName, objectsOf, retryOnConflict, SECRET } from './objects.ts';
import { openPlainBundle } from './plain-bundle.ts';
import { recoverySecret } from './recovery-secret.ts';

/** The bundle, the replaced bundle and the rotation records. */
const KEY_MATERIAL = /^(secrets|rotation|keyrotation|joinrotation)\./;

/** Runs `work` on one version of the bundle Secret, and stores all that it changed in one update. */
export type BundleTransaction = <T>(work: (at: BundleFiles) => Promise<T>) => Promise<T>;

/**
 * Presents the keys of the bundle Secret as the files of a cluster directory, so that both stores share the rules for
 * records and bundles. The Secret is never created or deleted here.
 */
export function bundleSecret(
  client: KubeClient,
  cluster: ObjectName,
  secretName: () => Promise<string>,
): BundleTransaction {
  const secrets = objectsOf<SecretObject>(client, SECRET, cluster.namespace);
  const archive = fileSecrets(client, cluster, 'archive');
  const cache: BundleCache = { documents: new Map(), record: undefined };
  const uniqueName = (): string => randomBytes(8).toString('hex');

  async function keepCopy(secret: SecretObject, at: BundleFiles, wanted: Map<string, string | null>): Promise<void> {
    const material = [...wanted].flatMap(([key, value]) =>
      KEY_MATERIAL.test(key) && value !== null ? [[key, value]] : [],
    );
    const stored = secret.data?.['secrets.yaml'];
    const isReplaced = stored !== undefined && stored !== wanted.get('secrets.yaml');
    await recoverySecret(client, cluster).keep(at.directory, {
      data: Object.fromEntries(material),
      bundle: (await readBundleFile(at)).bundle,
      replaces: isReplaced
        ? (await openPlainBundle(Buffer.from(stored, 'base64'), { path: at.directory })).bundle
        : undefined,
    });
  }

  async function commit(secret: SecretObject, at: BundleFiles, contents: Map<string, Uint8Array>): Promise<void> {
    const { directory } = at;
    const wanted = new Map<string, string | null>(Object.keys(secret.data ?? {}).map((key) => [key, null]));
    for (const [path, bytes] of contents) {
      if (dirname(path) === directory) wanted.set(basename(path), Buffer.from(bytes).toString('base64'));
      // An archive is stored before the update that removes its original.
      else await archive.write(basename(path), bytes);
    }
    const changes = [...wanted].filter(([key, value]) => secret.data?.[key] !== value);
    if (changes.length === 0) return;
    if (secret.immutable)
      throw new StoreError('read-only', directory, 'is immutable. Recreate it without "immutable: true"');
    if (changes.some(([key]) => KEY_MATERIAL.test(key))) await keepCopy(secret, at, wanted);
    await secrets.patch(secret, { data: Object.fromEntries(changes) });
    checkStored(directory, await secrets.get(secret.metadata.name), Object.fromEntries(changes));
  }

  return (work) =>
    retryOnConflict(async () => {
      const name = await secretName();
      const directory = `Secret ${cluster.namespace}/${name}`;
      const secret = await secrets.get(name);
      if (secret === undefined) {
        throw new StoreError('missing', directory, 'not found. Create or restore it; Ichor never generates a bundle');
      }
      const contents = new Map<string, Uint8Array>(
        Object.entries(secret.data ?? {}).map(([key, value]) => [join(directory, key), Buffer.from(value, 'base64')]),
      );
      const files = memoryFiles(contents);
      const at: BundleFiles = { files, directory, uniqueName, cache, credentials: {}, open: openPlainBundle };
      const result = await work(at);
      await commit(secret, at, contents);
      return result;
    });
}
