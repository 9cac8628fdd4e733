import { request } from 'node:https';
import { succeeded } from './clients.ts';
import type { TalosCluster } from './cluster.ts';
import { waitFor } from './wait.ts';

/** Whether a program keeps reloading its trusted CAs, or reads them only at startup. */
export type TrustReading = 'reload' | 'once';

/** What an in-cluster client saw of the Kubernetes API. */
export interface ClientStats {
  readonly mode: TrustReading;
  readonly requests: number;
  readonly failures: number;
  /** Failures in which the client did not trust the API server's certificate. */
  readonly certificateErrors: number;
  /** Failures by cause: an HTTP status, `refused`, `reset`, `timeout`, `certificate` or `other`. */
  readonly causes: Readonly<Record<string, number>>;
  /** When this process started, ms since the epoch. A restart resets the counters. */
  readonly startedAt: number;
  readonly failuresInARow: number;
  readonly lastError: string;
  /** Longest time without a request that succeeded. */
  readonly longestStallMs: number;
  /** SHA-256 of every CA that it trusts. */
  readonly caFingerprints: readonly string[];
}

/** What an aggregated API server saw of its callers. */
export interface AggregatedStats {
  readonly mode: TrustReading;
  readonly served: number;
  readonly refused: number;
  /** Common name of the last client certificate. */
  readonly lastName: string;
  readonly lastRefusal: string;
  readonly loadError: string;
  /** SHA-256 of every front-proxy CA that it trusts. */
  readonly caFingerprints: readonly string[];
  readonly allowedNames: readonly string[] | null;
}

const NAMESPACE = 'ichor-workloads';
const NAMESPACE_MANIFEST = {
  apiVersion: 'v1',
  kind: 'Namespace',
  // Talos enforces "baseline" by default, which forbids the host network.
  metadata: { name: NAMESPACE, labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } },
};
const PORTS = { client: { reload: 9181, once: 9182 }, aggregated: { reload: 6444, once: 6445 } } as const;
const READINGS: readonly TrustReading[] = ['reload', 'once'];

/** The ports on the worker at which the in-cluster clients report their counters. */
export const CLIENT_PORTS: Readonly<Record<TrustReading, number>> = PORTS.client;

/** The ports at which the clients of `deployRouteClients` report their counters. */
export const ROUTE_PORTS = { service: 9183, kubePrism: 9184, readsOnce: 9185 } as const;

/** The API group that an aggregated API server serves. */
export function aggregatedGroup(reading: TrustReading): string {
  return `${reading}.test.ichor.dev`;
}

/**
 * Deploys the test workloads on a cluster that has a worker, and waits until they are ready. They are `web` (two
 * replicas with a disruption budget of one), two in-cluster clients and two aggregated API servers. One of each pair
 * reloads its CAs, and the other reads them once.
 */
export async function deployWorkloads(cluster: TalosCluster): Promise<Workloads> {
  const worker = cluster.workers[0];
  if (worker === undefined) throw new Error('the test workloads need a cluster with a worker');
  await deploy(cluster, manifests());
  const workloads = createWorkloads(cluster, worker.address);
  for (const reading of READINGS) {
    await waitFor(`the aggregated API ${aggregatedGroup(reading)}`, 300_000, () => workloads.pings(reading), 500);
  }
  return workloads;
}

/**
 * Deploys three Kubernetes API clients with these request intervals. One connects through KubePrism, and two through
 * the `kubernetes` Service, which needs kube-proxy. All but `readsOnce` reread `ca.crt` for every request.
 */
export function deployRouteClients(
  cluster: TalosCluster,
  intervalsMs: Readonly<Record<keyof typeof ROUTE_PORTS, number>>,
): Promise<void> {
  const container = (route: keyof typeof ROUTE_PORTS): object =>
    clientContainer(ROUTE_PORTS[route], [route === 'readsOnce' ? 'once' : 'reload', `${intervalsMs[route]}ms`]);
  return deploy(cluster, [
    NAMESPACE_MANIFEST,
    deployment('client-service', { replicas: 1, pod: { hostNetwork: true, containers: [container('service')] } }),
    deployment('client-reads-once', { replicas: 1, pod: { hostNetwork: true, containers: [container('readsOnce')] } }),
    deployment('client-kubeprism', { replicas: 1, pod: onWorker(container('kubePrism')) }),
  ]);
}

async function deploy(cluster: TalosCluster, items: readonly object[]): Promise<void> {
  const manifest = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  succeeded('apply the workloads', await cluster.kubectl(['apply', '-f', '-'], { input: manifest }));
  const ready = ['-n', NAMESPACE, 'wait', 'deployment', '--all', '--for=condition=Available', '--timeout=300s'];
  const result = await cluster.kubectl(['--request-timeout=0', ...ready], { timeoutMs: 310_000 });
  succeeded('the workloads to be ready', result);
}

/** Removes the workloads again, so that the cluster is as it was. */
export async function removeWorkloads(cluster: TalosCluster): Promise<void> {
  const names = READINGS.map((reading) => `v1.${aggregatedGroup(reading)}`);
  const clusterWide = [...names.map((name) => `apiservice/${name}`), `namespace/${NAMESPACE}`];
  await cluster.kubectl(['-n', 'kube-system', 'delete', '--ignore-not-found', 'rolebinding/ichor-workloads']);
  const args = ['--request-timeout=0', 'delete', '--ignore-not-found', '--timeout=300s', ...clusterWide];
  succeeded('remove the workloads', await cluster.kubectl(args, { timeoutMs: 310_000 }));
}

/** Lets tests query the deployed workloads. */
export interface Workloads {
  readonly namespace: string;
  client(reading: TrustReading): Promise<ClientStats>;
  aggregated(reading: TrustReading): Promise<AggregatedStats>;
  /** Whether the aggregated API answers through every API server. Throws the error of the first server that fails. */
  pings(reading: TrustReading): Promise<boolean>;
}

function createWorkloads(cluster: TalosCluster, host: string): Workloads {
  return {
    namespace: NAMESPACE,
    async client(reading) {
      const answer = await fetch(`http://${host}:${PORTS.client[reading]}/stats`, {
        signal: AbortSignal.timeout(5_000),
      });
      return (await answer.json()) as ClientStats;
    },
    async aggregated(reading) {
      return (await getJson(host, PORTS.aggregated[reading], '/stats')) as AggregatedStats;
    },
    async pings(reading) {
      for (const server of cluster.apiServers) {
        const path = `/apis/${aggregatedGroup(reading)}/v1/pings`;
        const list = succeeded(
          `pings through ${server}`,
          await cluster.kubectl(['--server', server, 'get', '--raw', path]),
        );
        if ((JSON.parse(list) as { kind: string }).kind !== 'PingList') return false;
      }
      return true;
    },
  };
}

/** Fetches JSON without verifying the server, whose certificate is new at every start. The data is not secret. */
function getJson(host: string, port: number, path: string): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const asked = request({ host, port, path, rejectUnauthorized: false, agent: false, timeout: 5_000 }, (answer) => {
      let text = '';
      answer.setEncoding('utf8');
      answer.on('data', (chunk: string) => {
        text += chunk;
      });
      answer.on('end', () => resolve(JSON.parse(text)));
    });
    asked.on('timeout', () => asked.destroy(new Error(`no answer from ${host}:${port}${path} in 5 s`)));
    asked.on('error', reject);
    asked.end();
  });
}

function manifests(): object[] {
  return [
    NAMESPACE_MANIFEST,
    web(),
    {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata: { name: 'web', namespace: NAMESPACE },
      spec: { minAvailable: 1, selector: { matchLabels: { app: 'web' } } },
    },
    {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'RoleBinding',
      metadata: { name: 'ichor-workloads', namespace: 'kube-system' },
      roleRef: {
        apiGroup: 'rbac.authorization.k8s.io',
        kind: 'Role',
        name: 'extension-apiserver-authentication-reader',
      },
      subjects: [{ kind: 'ServiceAccount', name: 'default', namespace: NAMESPACE }],
    },
    ...READINGS.flatMap((reading) => [client(reading), ...aggregated(reading)]),
  ];
}

/** The `web` Deployment. It tolerates control planes, so that both replicas have a node to move to during a drain. */
function web(): object {
  return deployment('web', {
    replicas: 2,
    pod: {
      tolerations: [{ key: 'node-role.kubernetes.io/control-plane', operator: 'Exists' }],
      topologySpreadConstraints: [
        {
          maxSkew: 1,
          topologyKey: 'kubernetes.io/hostname',
          whenUnsatisfiable: 'ScheduleAnyway',
          labelSelector: { matchLabels: { app: 'web' } },
        },
      ],
      containers: [
        {
          name: 'web',
          image: 'ichor/web:1',
          env: [{ name: 'POD', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } }],
          readinessProbe: { httpGet: { path: '/', port: 8080 }, periodSeconds: 1 },
        },
      ],
    },
  });
}

function client(reading: TrustReading): object {
  const pod = onWorker(clientContainer(PORTS.client[reading], [reading]));
  return deployment(`client-${reading}`, { replicas: 1, pod });
}

function clientContainer(port: number, args: readonly string[]): object {
  return {
    name: 'client',
    image: 'ichor/client:1',
    args: [String(port), ...args],
    readinessProbe: { httpGet: { path: '/stats', port }, periodSeconds: 1 },
  };
}

function aggregated(reading: TrustReading): object[] {
  const name = `aggregated-${reading}`;
  const port = PORTS.aggregated[reading];
  const group = aggregatedGroup(reading);
  return [
    deployment(name, {
      replicas: 1,
      pod: onWorker({
        name: 'aggregated',
        image: 'ichor/aggregated:1',
        args: [String(port), group, reading],
        readinessProbe: { httpGet: { path: '/stats', port, scheme: 'HTTPS' }, periodSeconds: 1 },
      }),
    }),
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name, namespace: NAMESPACE },
      spec: { selector: { app: name }, ports: [{ port: 443, targetPort: port }] },
    },
    {
      apiVersion: 'apiregistration.k8s.io/v1',
      kind: 'APIService',
      metadata: { name: `v1.${group}` },
      spec: {
        group,
        version: 'v1',
        groupPriorityMinimum: 1000,
        versionPriority: 10,
        insecureSkipTLSVerify: true,
        service: { name, namespace: NAMESPACE, port: 443 },
      },
    },
  ];
}

/**
 * A pod spec on the host network, because pods on different nodes cannot reach each other. The pod reaches the API
 * through KubePrism.
 */
function onWorker(container: object): object {
  const env = [
    { name: 'KUBERNETES_SERVICE_HOST', value: '127.0.0.1' },
    { name: 'KUBERNETES_SERVICE_PORT', value: '7445' },
  ];
  return { hostNetwork: true, containers: [{ ...container, env }] };
}

function deployment(name: string, { replicas, pod }: { replicas: number; pod: object }): object {
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace: NAMESPACE },
    spec: {
      replicas,
      // Two pods cannot bind the same host port, so the old pod must stop first.
      ...(replicas === 1 && { strategy: { type: 'Recreate' } }),
      selector: { matchLabels: { app: name } },
      template: { metadata: { labels: { app: name } }, spec: { terminationGracePeriodSeconds: 5, ...pod } },
    },
  };
}

/** Creates small Secrets in the default namespace, so that a rewrite has something to do. */
export async function createSecrets(cluster: TalosCluster, count: number): Promise<void> {
  const items = Array.from({ length: count }, (_, index) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: `secret-${index}` },
    stringData: { value: `value ${index}` },
  }));
  const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  succeeded('create Secrets', await cluster.kubectl(['create', '-f', '-'], { input, timeoutMs: 300_000 }));
}
