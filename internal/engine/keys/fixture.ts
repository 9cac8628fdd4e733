import { hash } from 'node:crypto';
import { type ConfigMapObject, type KubeClient, type KubeObject, listAll } from '../../../pkg/kube/index.ts';

const SECRETS = '/api/v1/namespaces/kube-system/secrets';
const LABEL = 'ichor.maesh.dev/key-rotation';

/** Secrets with public contents that show which keys the API servers read and write with. */
export interface TestSecrets {
  /** The name of the test Secret that is written before any key changes. */
  readonly fixture: string;
  /** The name of the test Secret that is written through this node's API server during a check. */
  probe(node: string): string;
  etcdKey(name: string, prefix: string): string;
  /** Creates a test Secret, unless it exists. */
  create(client: KubeClient, name: string): Promise<void>;
  /** Whether the test Secret exists. Throws if it cannot be read or its contents changed. */
  read(client: KubeClient, name: string): Promise<boolean>;
  /** What identifies this write of a test Secret, or `undefined` if it does not exist. */
  version(client: KubeClient, name: string): Promise<string | undefined>;
  remove(client: KubeClient, name: string): Promise<void>;
  removeAll(client: KubeClient): Promise<void>;
}

/** The test Secrets of one rotation. Their names are unique, because a standby cluster may receive another's Secrets. */
export function testSecretsOf(owner: string): TestSecrets {
  const id = shortHash(owner);
  const fixture = `ichor-key-rotation-${id}`;

  async function remove(client: KubeClient, name: string): Promise<void> {
    await client.request({
      method: 'DELETE',
      path: `${SECRETS}/${name}`,
      alsoAccept: [404],
      doing: `delete the Secret ${name}`,
    });
  }

  return {
    fixture,
    probe: (node) => `${fixture}-${shortHash(node)}`,
    etcdKey: (name, prefix) => `${prefix}secrets/kube-system/${name}`,
    async create(client, name) {
      await client.request({
        method: 'POST',
        path: SECRETS,
        body: {
          apiVersion: 'v1',
          kind: 'Secret',
          metadata: { name, labels: { [LABEL]: id } },
          data: { value: btoa(name) },
        },
        contentType: 'application/json',
        alsoAccept: [409],
        doing: `create the Secret kube-system/${name}`,
      });
    },
    async read(client, name) {
      const found = await client.request<ConfigMapObject & { code?: number }>({
        method: 'GET',
        path: `${SECRETS}/${name}`,
        alsoAccept: [404],
        fresh: true,
        doing: `read the Secret kube-system/${name}`,
      });
      if (found.code === 404) return false;
      if (found.data?.value === btoa(name)) return true;
      throw new Error(`the contents of the Secret kube-system/${name} have changed; if someone edited it, delete it`);
    },
    async version(client, name) {
      const { code, metadata } = await client.request<KubeObject & { code?: number }>({
        method: 'GET',
        path: `${SECRETS}/${name}`,
        alsoAccept: [404],
        doing: `read the Secret kube-system/${name}`,
      });
      return code === 404 ? undefined : `${metadata.uid} ${metadata.resourceVersion}`;
    },
    remove,
    async removeAll(client) {
      const { items } = await listAll<KubeObject>(client, {
        path: SECRETS,
        query: { labelSelector: `${LABEL}=${id}` },
        metadataOnly: true,
        doing: 'list the test Secrets',
      });
      for (const { metadata } of items) await remove(client, metadata.name);
    },
  };
}

function shortHash(text: string): string {
  return hash('sha256', text).slice(0, 10);
}
