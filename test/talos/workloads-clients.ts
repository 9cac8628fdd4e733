import { setTimeout as sleep } from 'node:timers/promises';
import { sayOnStderr } from '../support/clock-lines.ts';
import { output } from '../support/run.ts';
import type { TalosCluster } from './cluster.ts';
import { namespaceName } from './host/network.ts';
import { CLIENT_PORTS, type ClientStats, type TrustReading } from './workloads.ts';

/** What the in-cluster clients of one kind saw, summed over restarts. */
export interface ClientTotals {
  readonly requests: number;
  readonly failures: number;
  readonly certificateErrors: number;
  readonly causes: ClientStats['causes'];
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

/** Counts the requests of both in-cluster clients of `deployWorkloads` while `work` runs. */
export function countInCluster<T>(
  cluster: TalosCluster,
  work: () => Promise<T>,
): Promise<{ readonly result: T; readonly clients: InClusterTotals }> {
  return countClients(cluster, CLIENT_PORTS, work);
}

/** Counts the requests of the clients at these ports while `work` runs. Polls every second, because a restart resets them. */
export async function countClients<Name extends string, T>(
  cluster: TalosCluster,
  ports: Readonly<Record<Name, number>>,
  work: () => Promise<T>,
): Promise<{ readonly result: T; readonly clients: Record<Name, ClientTotals> }> {
  const counters = await Promise.all(
    Object.entries<number>(ports).map(async ([name, port]) => {
      const processes = new Map<number, ClientStats>();
      const read = async (): Promise<ClientStats> => {
        const stats = JSON.parse(await fetchOnWorker(cluster, `http://127.0.0.1:${port}/stats`)) as ClientStats;
        const failed = stats.failures - (processes.get(stats.startedAt)?.failures ?? 0);
        if (failed > 0) sayOnStderr(`${name}: ${failed} failed: ${stats.lastError}`);
        processes.set(stats.startedAt, stats);
        return stats;
      };
      return { name, processes, read, before: await read() };
    }),
  );
  const poll = (): Promise<unknown>[] => counters.map(({ read }) => read());
  const stop = new AbortController();
  const polling = (async () => {
    // A client does not answer while its pod is replaced.
    while (!stop.signal.aborted) await Promise.allSettled([...poll(), sleep(1_000)]);
  })();
  const result = await work().finally(() => stop.abort());
  await polling;
  await Promise.all(poll());
  const totals = counters.map(({ name, processes, before }) => [name, totalsOf([...processes.values()], before)]);
  return { result, clients: Object.fromEntries(totals) };
}

function totalsOf(processes: readonly ClientStats[], before: ClientStats): ClientTotals {
  const sum = (count: (stats: ClientStats) => number): number =>
    processes.reduce((total, each) => total + count(each), 0) - count(before);
  const causes = [...new Set(processes.flatMap((each) => Object.keys(each.causes)))];
  return {
    requests: sum((each) => each.requests),
    failures: sum((each) => each.failures),
    certificateErrors: sum((each) => each.certificateErrors),
    causes: Object.fromEntries(causes.map((cause) => [cause, sum((each) => each.causes[cause] ?? 0)])),
    longestStallMs: Math.max(...processes.map((each) => each.longestStallMs)),
    processes: processes.length,
    isWorking: processes.at(-1)?.failuresInARow === 0,
  };
}
