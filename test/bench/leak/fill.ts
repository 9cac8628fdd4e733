import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { createKubeClient, fromKubeconfig, type KubeClient } from '../../../pkg/kube/index.ts';

const APPS = 40;
const ATTEMPTS = 10;

/** Text of this length that compresses as little as Helm's. */
function noise(length: number): string {
  return randomBytes((length * 3) / 4).toString('base64');
}

/**
 * Fills a cluster as two years of use would. It gets 88 MB of ConfigMaps, 40 CRDs, and `times` times 800 Secrets of
 * 40 MB, which is 53 MB as JSON.
 */
export async function fillCluster(kubeconfigFile: string, times: number): Promise<void> {
  const client = createKubeClient(
    await fromKubeconfig(await readFile(kubeconfigFile, 'utf8'), { where: kubeconfigFile }),
  );
  try {
    for (let app = 0; app < APPS; app += 1) {
      for (const [path, body] of objectsOf(`app${app}`, app < 2 ? 800_000 : 60_000, times))
        await create(client, path, body);
    }
  } finally {
    client.close();
  }
}

function* objectsOf(app: string, releaseBytes: number, times: number): Generator<[string, object]> {
  const base = `/api/v1/namespaces/${app}`;
  yield ['/api/v1/namespaces', { metadata: { name: app } }];
  for (let index = 0; index < 10 * times; index += 1) {
    const release = { type: 'helm.sh/release.v1', stringData: { release: noise(releaseBytes) } };
    yield [`${base}/secrets`, { metadata: { name: `sh.helm.release.v1.${app}.v${index}` }, ...release }];
    yield [`${base}/secrets`, { metadata: { name: `password-${index}` }, stringData: { value: noise(2_000) } }];
  }
  for (let index = 0; index < 10; index += 1)
    yield [
      `${base}/configmaps`,
      { metadata: { name: `dashboard-${index}` }, data: { panels: noise(1_000).repeat(220) } },
    ];
  const group = `${app}.example.com`;
  const schema = { openAPIV3Schema: { type: 'object', description: noise(100).repeat(500) } };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  const spec = { group, scope: 'Namespaced', names: { plural: 'widgets', kind: 'Widget' }, versions };
  yield ['/apis/apiextensions.k8s.io/v1/customresourcedefinitions', { metadata: { name: `widgets.${group}` }, spec }];
}

async function create(client: KubeClient, path: string, body: object): Promise<void> {
  const request = { method: 'POST', path, body, contentType: 'application/json', alsoAccept: [409] } as const;
  for (let attempt = 1; ; attempt += 1) {
    try {
      await client.request({ ...request, doing: `create in ${path}` });
      return;
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
      await sleep(3_000);
    }
  }
}
