import { describe, expect, it } from 'vitest';
import type { KubeClient, KubeRequest, PodObject } from '../../../pkg/kube/index.ts';
import { aPod, aWorkload } from '../../../test/builders/kube-objects.ts';
import { anOperation, NOW } from '../../../test/builders/rotation.ts';
import { noteBoots, readStaleWorkloads, type WorkloadQuery } from './workloads.ts';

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
    expect(paths.length).toBeLessThan(90);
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

describe('a pod from around the publication of the root CA bundle', () => {
  const at = (seconds: number): string => new Date(NOW + seconds * 1_000).toISOString();
  const OPERATOR = { apiVersion: 'postgresql.cnpg.io/v1', kind: 'Cluster', name: 'pg' };
  const BUILT_IN = { apiVersion: 'apps/v1', kind: 'DaemonSet', name: 'pg' };

  async function isListed({ created, started = created, stamped, booted = -9_000, ahead = 0, owner = OPERATOR }) {
    const annotations = stamped && { 'kubectl.kubernetes.io/restartedAt': at(stamped) };
    const pod = aPod('pg-1', {
      owner,
      metadata: { creationTimestamp: at(created), annotations },
      spec: { nodeName: 'cp1' },
      status: { containerStatuses: [{ name: 'main', state: { running: { startedAt: at(started) } } }] },
    });
    const memory = {};
    const talos = { known: true, value: { bootedAt: Date.parse(at(booted)) } };
    noteBoots(memory, [
      { name: 'cp1', talos, node: { known: true, value: { ready: true, clockAheadMs: ahead * 1_000 } } },
    ]);
    noteBoots(memory, [{ name: 'cp1', talos: { known: false } }]);
    return (await readStaleWorkloads(serving([pod]).client, QUERY, memory)).length > 0;
  }

  it.each([
    ['it was created for a node that booted later', { created: 75, booted: 90, started: 110 }],
    ['it stayed on a node that booted later', { created: -600, booted: 90, started: 110 }],
    ['its operator replaced it', { created: 31, stamped: 30 }],
    ["a rollout replaced it, and the cluster's clock is behind", { created: -60, stamped: 30, owner: BUILT_IN }],
  ])('has the new CA if %s', async (_name, times) => {
    expect(await isListed(times)).toBe(false);
  });

  it.each([
    ['its node booted earlier', { created: 75, booted: -5 }],
    ["only its node's fast clock dates the boot later", { created: -600, booted: 60, started: 80, ahead: 100 }],
    ["its node's clock was set back after the boot", { created: -600, booted: 3_000 }],
    ['its operator annotated it as restarted, and kept it', { created: -30, stamped: 30 }],
    ['a tool annotated it as restarted, and kept it', { created: -600, stamped: 30, owner: BUILT_IN }],
  ])('may lack the new CA if %s', async (_name, times) => {
    expect(await isListed(times)).toBe(true);
  });
});
