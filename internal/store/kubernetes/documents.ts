import { createHash } from 'node:crypto';
import type { V1Secret } from '@kubernetes/client-node';
import type { KubeClient, KubeObject } from '../../../pkg/kube/index.ts';
import { labelsFor, type ObjectName, objectsOf, retryOnConflict, SECRET } from './objects.ts';

export type SecretObject = KubeObject & Pick<V1Secret, 'data' | 'immutable'>;

/** Files that accumulate. Each has its own Secret, so that the bundle Secret stays far below the limit of 1 MiB. */
export interface DocumentSecrets {
  read(name: string): Promise<Buffer | undefined>;
  write(name: string, bytes: Uint8Array): Promise<void>;
  remove(name: string): Promise<void>;
}

export function documentSecrets(
  client: KubeClient,
  cluster: ObjectName,
  kind: 'archive' | 'document',
): DocumentSecrets {
  const secrets = objectsOf<SecretObject>(client, SECRET, cluster.namespace);
  const secretName = (name: string): string =>
    `${cluster.name}.${kind}.${createHash('sha256').update(name).digest('hex').slice(0, 16)}`;
  return {
    async read(name) {
      const encoded = (await secrets.get(secretName(name)))?.data?.[name];
      return encoded === undefined ? undefined : Buffer.from(encoded, 'base64');
    },
    write: (name, bytes) =>
      retryOnConflict(async () => {
        const data = { [name]: Buffer.from(bytes).toString('base64') };
        const present = await secrets.get(secretName(name));
        if (present) await secrets.patch(present, { data });
        else await secrets.create(secretName(name), { metadata: { labels: labelsFor(cluster.name, kind) }, data });
      }),
    remove: (name) => secrets.delete(secretName(name)),
  };
}
