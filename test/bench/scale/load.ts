import type { Connections } from '../../../internal/engine/index.ts';
import type { KubeClient, KubeRequest, NodeObject } from '../../../pkg/kube/index.ts';
import { aPod, aWorkload } from '../../builders/kube-objects.ts';

const PODS_PER_NODE = 100;
const REPLICAS = 10;
const TOKEN = 'load-';

/** Brings a pod to about 8 kB of JSON. */
const ENV = Array.from({ length: 100 }, (_, index) => ({ name: `SETTING_${index}`, value: 'x'.repeat(42) }));

/** Counts of the engine's API calls. */
export interface Counts {
  talosCalls: number;
  kubernetesCalls: number;
  podsListed: number;
  /** Lists of one worker's pods, which a drain needs to predict its room. */
  workersListed: number;
  peakConnections: number;
}

/**
 * Counts the calls, and adds 100 pods per node to each list of the cluster's or a worker's pods. Each page is parsed
 * from JSON when it is asked for, so only what the engine keeps of them stays in memory.
 */
export function underLoad(inner: Connections, nodes: readonly string[], counts: Counts): Connections {
  const connected = new Set<object>();
  function counted<T extends object>(client: T, id: object = client): T {
    const entries = Object.entries(client).map(([name, member]) => {
      if (typeof member !== 'function') return [name, name === 'etcd' ? counted(member, id) : member];
      const call = (...args: unknown[]): unknown => {
        if (['use', 'reconnect', 'close'].includes(name)) connected.delete(id);
        else {
          counts.talosCalls += 1;
          counts.peakConnections = Math.max(counts.peakConnections, connected.add(id).size);
        }
        return member(...args);
      };
      return [name, call];
    });
    return Object.fromEntries(entries);
  }

  /** Sends a request. In a pod list, the generated pods come before the simulator's own. */
  async function request(client: KubeClient, asked: KubeRequest): Promise<unknown> {
    counts.kubernetesCalls += 1;
    if (asked.path === '/apis/apps/v1/statefulsets') return { metadata: {}, items: ownersOn(nodes) };
    if (asked.path === '/api/v1/nodes') return withoutRoom(await client.request(asked));
    const { continue: token = `${TOKEN}0`, limit, labelSelector, fieldSelector } = asked.query ?? {};
    const worker = nodes.indexOf(/^spec\.nodeName=(w\d+)$/.exec(String(fieldSelector))?.[1] ?? '');
    if (asked.path === '/api/v1/pods' && worker >= 0) {
      counts.workersListed += 1;
      counts.podsListed += PODS_PER_NODE;
      const { items } = await client.request<{ items: object[] }>(asked);
      const added = Array.from({ length: PODS_PER_NODE }, (_, index) => podAt(worker + index * nodes.length, nodes));
      return { items: [...JSON.parse(JSON.stringify(added)), ...items] };
    }
    const isNarrow = labelSelector !== undefined || String(fieldSelector).includes('spec.nodeName=');
    if (asked.path !== '/api/v1/pods' || isNarrow || !String(token).startsWith(TOKEN)) return client.request(asked);
    const from = Number(String(token).slice(TOKEN.length));
    const length = Math.min(nodes.length * PODS_PER_NODE - from, Number(limit ?? Number.POSITIVE_INFINITY));
    if (length === 0) return client.request({ ...asked, query: { ...asked.query, continue: undefined } });
    counts.podsListed += length;
    const items = Array.from({ length }, (_, index) => podAt(from + index, nodes));
    return JSON.parse(JSON.stringify({ metadata: { continue: `${TOKEN}${from + length}` }, items }));
  }

  return {
    ...inner,
    talos: (options) => counted(inner.talos(options)),
    kube(options) {
      const client = inner.kube(options);
      return { ...client, request: <T>(asked: KubeRequest) => request(client, asked) as Promise<T> };
    },
  };
}

/** Makes every Node look full, so that a drain reads as many of them as it may. */
function withoutRoom(list: { items: NodeObject[] }): object {
  return {
    ...list,
    items: list.items.map((node) => ({ ...node, status: { ...node.status, allocatable: { pods: '0' } } })),
  };
}

function ownersOn(nodes: readonly string[]): object[] {
  const length = (nodes.length * PODS_PER_NODE) / REPLICAS;
  return Array.from({ length }, (_, index) => aWorkload(`app-${index}`, { metadata: { namespace: 'load' } }));
}

function podAt(index: number, nodes: readonly string[]): object {
  const name = `app-${Math.floor(index / REPLICAS)}`;
  const startedAt = '2020-01-01T00:00:00Z';
  return aPod(`${name}-${index % REPLICAS}`, {
    owner: { apiVersion: 'apps/v1', kind: 'StatefulSet', name },
    metadata: { namespace: 'load', creationTimestamp: startedAt },
    spec: { nodeName: nodes[index % nodes.length], containers: [{ name: 'main', env: ENV }] },
    status: { containerStatuses: [{ name: 'main', state: { running: { startedAt } } }] },
  });
}
