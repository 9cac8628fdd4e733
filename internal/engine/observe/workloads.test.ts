import { describe, expect, it } from 'vitest';
import type { KubeClient, KubeRequest, PodObject } from '../../../pkg/kube/index.ts';
import { aPod, aWorkload } from '../../../test/builders/kube-objects.ts';
import { anOperation, NOW } from '../../../test/builders/rotation.ts';
import { readStaleWorkloads, type WorkloadQuery } from './workloads.ts';

const QUERY: WorkloadQuery = {
  operation: anOperation({ restartWorkloads: 'Rolling' }),
  now: NOW,
  aheadMs: 0,
  bundledAt: new Map([['default', NOW]]),
  publishedAt: Number.POSITIVE_INFINITY,
};

function daemon(name: string, overrides: Parameters<typeof aPod>[1] = {}): PodObject {
  return aPod(name, { owner: { apiVersion: 'apps/v1', kind: 'DaemonSet', name }, ...overrides });
}

function serving(pods: PodObject[]): { client: KubeClient; paths: string[] } {
  const paths: string[] = [];
  const request = async ({ path, body }: KubeRequest): Promise<unknown> => {
    paths.push(path);
    if (body !== undefined) return body;
    return path.includes('/daemonsets/') ? aWorkload('any') : { items: path === '/api/v1/pods' ? pods : [] };
  };
  return { client: { request } as KubeClient, paths };
}

describe('workloads whose pods may lack the new CA', () => {
  it('are tracked with one pod list per stage and a few API calls per reconcile, however many there are', async () => {
    const { client, paths } = serving(Array.from({ length: 300 }, (_, index) => daemon(`app-${index}`)));
    const memory = {};

    for (let minute = 0; minute < 10; minute += 1) {
      expect(await readStaleWorkloads(client, { ...QUERY, now: NOW + minute * 60_000 }, memory)).toHaveLength(300);
    }

    expect(paths.filter((path) => path === '/api/v1/pods')).toHaveLength(1);
    expect(paths.length).toBeLessThan(60);
  });

  it('are cached, and pods are relisted only in a namespace that got the root CA bundle after the first listing', async () => {
    const { client, paths } = serving([]);
    const memory = {};

    await readStaleWorkloads(client, QUERY, memory);
    await readStaleWorkloads(client, { ...QUERY, bundledAt: new Map([...QUERY.bundledAt, ['late', NOW]]) }, memory);

    expect(paths).toEqual(['/api/v1/pods', '/api/v1/namespaces/late/pods']);
  });

  it('are ordered for restart: network first, then DNS, the CSR approver and the rest', async () => {
    const { client } = serving([
      daemon('a', { metadata: { labels: { app: 'coredns-dashboard' } } }),
      daemon('b', { metadata: { labels: { 'app.kubernetes.io/name': 'kubelet-serving-cert-approver' } } }),
      daemon('c', { metadata: { labels: { 'k8s-app': 'kube-dns' } } }),
      daemon('d', {
        spec: { volumes: [{ configMap: { name: 'kube-root-ca.crt' } }, { hostPath: { path: '/etc/cni/net.d' } }] },
      }),
    ]);

    expect((await readStaleWorkloads(client, QUERY, {})).map(({ system }) => system)).toEqual([
      'network',
      'dns',
      'csr-approver',
      undefined,
    ]);
  });
});
