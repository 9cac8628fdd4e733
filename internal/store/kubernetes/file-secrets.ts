import type { V1Secret } from '@kubernetes/client-node';
import type { KubeClient, KubeObject } from '../../../pkg/kube/index.ts';
import { changedMeanwhile, checkCondition, type WriteCondition } from '../documents.ts';
import { StoreError } from '../error.ts';
import { isKeyDocument } from '../key-files.ts';
import { holdFor, storedReceipts, withoutHold } from './key-hold.ts';
import { labelsFor, type ObjectName, objectsOf, retryOnConflict, SECRET, selectorOf } from './objects.ts';

export type SecretObject = KubeObject & Pick<V1Secret, 'data' | 'immutable'>;

/** Files that accumulate. Each has its own Secret, so that the bundle Secret stays far below the limit of 1 MiB. */
export interface FileSecrets {
  read(name: string): Promise<Buffer | undefined>;
  write(name: string, bytes: Uint8Array, options?: WriteCondition): Promise<void>;
  remove(name: string): Promise<void>;
  /** Lists the file names, oldest first. */
  list(): Promise<string[]>;
}

/** Stores each file in its own Secret: `a.yaml` becomes the key `a.yaml` of the Secret `CLUSTER.KIND.a-yaml`. */
export function fileSecrets(client: KubeClient, cluster: ObjectName, kind: 'archive' | 'document'): FileSecrets {
  const secrets = objectsOf<SecretObject>(client, SECRET, cluster.namespace);
  const labels = labelsFor(cluster.name, kind);
  const secretName = (name: string): string => `${cluster.name}.${kind}.${name.replaceAll('.', '-')}`;
  return {
    async read(name) {
      const encoded = (await secrets.get(secretName(name)))?.data?.[name];
      return encoded === undefined ? undefined : Buffer.from(encoded, 'base64');
    },
    write: (name, bytes, options) =>
      retryOnConflict(async () => {
        const where = `Secret ${cluster.namespace}/${secretName(name)}`;
        const encoded = Buffer.from(bytes).toString('base64');
        const data = { [name]: encoded };
        const present = await secrets.get(secretName(name));
        const hold = isKeyDocument(name) && holdFor(present, data, storedReceipts(present) ?? []);
        const fields = { metadata: { labels, ...hold }, data };
        const replaces =
          options?.replaces === undefined ? {} : { replaces: Buffer.from(options.replaces).toString('base64') };
        checkCondition(where, present?.data?.[name], encoded, { ...options, ...replaces });
        checkStored(
          where,
          await (present ? secrets.patch(present, fields) : secrets.create(secretName(name), fields)),
          fields.data,
        );
        const stored = await secrets.get(secretName(name));
        if (options !== undefined && stored?.data?.[name] !== encoded) throw changedMeanwhile(where);
        checkStored(where, stored, fields.data);
      }),
    remove: (name) =>
      retryOnConflict(async () => {
        const held = isKeyDocument(name) ? await secrets.get(secretName(name)) : undefined;
        // Remove the data together with the finalizer. Otherwise the controller would put the finalizer back.
        if (held) await secrets.patch(held, { metadata: { finalizers: withoutHold(held) }, data: { [name]: null } });
        await secrets.delete(secretName(name));
      }),
    list: async () =>
      (await secrets.list(selectorOf(labels)))
        .toSorted((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp))
        .flatMap(({ data }) => Object.keys(data ?? {})),
  };
}

/** Compares a Secret that was read back with what was written. `null` is a removed key. */
export function checkStored(
  where: string,
  stored: SecretObject | undefined,
  written: Readonly<Record<string, string | null>>,
): void {
  if (Object.entries(written).every(([key, value]) => (stored?.data?.[key] ?? null) === value)) return;
  const problem = 'does not contain what Ichor just wrote. Check whether another controller or a webhook manages it';
  throw new StoreError('io', where, problem, { outcome: 'unknown' });
}
