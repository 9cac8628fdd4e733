import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import {
  createKubeClient,
  fromKubeconfig,
  type KubeClient,
  listPods,
  type NodeObject,
} from '../../../pkg/kube/index.ts';
import { isRunning } from '../../talos/applications.ts';
import type { TalosCluster } from '../../talos/cluster.ts';
import { waitFor } from '../../talos/wait.ts';
import { isSettled, type Sample, type State } from './figures.ts';
import { NAMESPACE, REPLICAS } from './workloads.ts';

const EVERY_MS = 1_000;
const CALL = { deadlineMs: 4_000 };

export interface Sampler extends AsyncDisposable {
  /** Waits for a reading that was requested after this call, and that passes the test. */
  until(what: string, test: (state: State) => boolean): Promise<void>;
  /** Waits until no node is cordoned and every replica is ready. */
  untilSettled(): Promise<void>;
  /** Reports the current state, and from then on each change and each reading that came late. */
  record(onSample: (sample: Sample) => void): void;
}

async function readState(client: KubeClient): Promise<State> {
  const [pods, { items }] = await Promise.all([
    listPods(client, { namespace: NAMESPACE, ...CALL }),
    client.request<{ items: NodeObject[] }>({ method: 'GET', path: '/api/v1/nodes', doing: 'list the nodes', ...CALL }),
  ]);
  const isReady = ({ type, status }: { type: string; status: string }): boolean =>
    type === 'Ready' && status === 'True';
  const serving = pods.filter((pod) => isRunning(pod) && pod.status?.conditions?.some(isReady));
  const nodesOf = (app: string): string[] =>
    serving.filter(({ metadata }) => metadata.labels?.app === app).map(({ spec }) => spec.nodeName ?? '');
  return {
    ready: Object.fromEntries(Object.keys(REPLICAS).map((app) => [app, nodesOf(app).sort()])),
    cordoned: items.filter(({ spec }) => spec?.unschedulable).map(({ metadata }) => metadata.name),
    boots: Object.fromEntries(items.map(({ metadata, status }) => [metadata.name, status?.nodeInfo?.bootID ?? ''])),
  };
}

/** Reads the pods and nodes once a second. It stays with one API server until that fails. */
export async function startSampler({ kubeconfigFile, apiServers }: TalosCluster): Promise<Sampler> {
  const options = await fromKubeconfig(await readFile(kubeconfigFile, 'utf8'));
  const clients = apiServers.map((server) => createKubeClient({ ...options, server }));
  let latest: (Sample & { askedAt: number }) | undefined;
  let failure: unknown;
  let onSample: ((sample: Sample) => void) | undefined;
  let isOver = false;

  async function read(): Promise<void> {
    const askedAt = Date.now();
    const state = await readState(clients[0]);
    const at = Date.now();
    const sample = { at, gapMs: at - (latest?.at ?? at), state };
    if (!isDeepStrictEqual(state, latest?.state) || sample.gapMs > 3 * EVERY_MS) onSample?.(sample);
    latest = { ...sample, askedAt };
    failure = undefined;
  }
  function tryNextServer(error: unknown): void {
    failure = error;
    clients.push(...clients.splice(0, 1));
  }
  const running = (async () => {
    while (!isOver) await Promise.all([read().catch(tryNextServer), sleep(EVERY_MS)]);
  })();

  const until: Sampler['until'] = async (what, test) => {
    const since = Date.now();
    await waitFor(what, 600_000, () => {
      if (failure !== undefined) throw failure;
      return latest !== undefined && latest.askedAt >= since && test(latest.state);
    });
  };
  return {
    until,
    untilSettled: () => until('the workloads', isSettled),
    record(listener) {
      onSample = listener;
      if (latest !== undefined) listener({ at: latest.at, gapMs: 0, state: latest.state });
    },
    async [Symbol.asyncDispose]() {
      isOver = true;
      await running;
      for (const client of clients) client.close();
    },
  };
}
