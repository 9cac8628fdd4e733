import { setTimeout as sleep } from 'node:timers/promises';
import { output } from '../support/run.ts';
import type { TalosCluster } from './cluster.ts';
import { namespaceName } from './host/network.ts';
import { type ClientStats, clientPort, type TrustReading } from './workloads.ts';

/** What the in-cluster clients of one kind saw, summed over restarts. */
export interface ClientTotals {
  readonly requests: number;
  readonly failures: number;
  readonly certificateErrors: number;
  /** The longest time for which one process had no successful request. */
  readonly longestStallMs: number;
  /** How many processes were seen: 2 after one restart. */
  readonly processes: number;
  /** Whether the last request succeeded. */
  readonly isWorking: boolean;
}

/** Totals for the client that re-reads `ca.crt` and for the one that reads it once. */
export type InClusterTotals = Readonly<Record<TrustReading, ClientTotals>>;

/** Fetches a URL from inside the first worker's network, where Services resolve and no firewall is in the way. */
export function fetchOnWorker(cluster: TalosCluster, url: string): Promise<string> {
  const namespace = namespaceName(cluster.name, cluster.workers[0]?.name ?? '');
  return output('ip', ['netns', 'exec', namespace, 'curl', '-fsS', '--noproxy', '*', '--max-time', '3', url]);
}

/** Counts the requests of both in-cluster clients while `work` runs. Polls every second, because a restart resets them. */
export async function countInCluster<T>(
  cluster: TalosCluster,
  work: () => Promise<T>,
): Promise<{ readonly result: T; readonly clients: InClusterTotals }> {
  const read = async (kind: TrustReading): Promise<ClientStats> =>
    JSON.parse(await fetchOnWorker(cluster, `http://127.0.0.1:${clientPort(kind)}/stats`)) as ClientStats;
  const before = { once: await read('once'), reload: await read('reload') };
  const latest = new Map<string, ClientStats>();
  const keep = (stats: ClientStats): unknown => latest.set(`${stats.mode} ${stats.startedAt}`, stats);
  const poll = (): Promise<unknown>[] => [read('once').then(keep), read('reload').then(keep)];
  Object.values(before).forEach(keep);
  const stop = new AbortController();
  const polling = (async () => {
    // A client does not answer while its pod is replaced.
    while (!stop.signal.aborted) await Promise.allSettled([...poll(), sleep(1_000)]);
  })();
  const result = await work().finally(() => stop.abort());
  await polling;
  await Promise.all(poll());
  const all = [...latest.values()];
  return { result, clients: { once: totalsOf(all, before.once), reload: totalsOf(all, before.reload) } };
}

function totalsOf(all: readonly ClientStats[], before: ClientStats): ClientTotals {
  const processes = all.filter(({ mode }) => mode === before.mode);
  const sum = (field: 'requests' | 'failures' | 'certificateErrors'): number =>
    processes.reduce((total, each) => total + each[field], 0) - before[field];
  return {
    requests: sum('requests'),
    failures: sum('failures'),
    certificateErrors: sum('certificateErrors'),
    longestStallMs: Math.max(...processes.map((each) => each.longestStallMs)),
    processes: processes.length,
    isWorking: processes.at(-1)?.failuresInARow === 0,
  };
}
