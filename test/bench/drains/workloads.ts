import { succeeded } from '../../talos/clients.ts';
import type { TalosCluster } from '../../talos/cluster.ts';
import { waitFor } from '../../talos/wait.ts';

export const NAMESPACE = 'drains';

/** The application that only one node can run. Its name sorts first, so that an alphabetical drain harms it most. */
export const TIED = 'anchored';
export const STATEFUL_SET = 'store';

const SINGLES = [TIED, ...Array.from({ length: 8 }, (_, index) => `app-${index + 1}`)];

/** The replicas of each workload. */
export const REPLICAS: Readonly<Record<string, number>> = {
  ...Object.fromEntries(SINGLES.map((name) => [name, 1])),
  [STATEFUL_SET]: 3,
};

const HOSTNAME = 'kubernetes.io/hostname';

/** The probe is patient once it has passed, so that a busy host does not look like an outage. */
const CONTAINER = {
  name: 'web',
  image: 'ichor/web:1',
  readinessProbe: {
    tcpSocket: { port: 8080 },
    initialDelaySeconds: 20,
    periodSeconds: 2,
    timeoutSeconds: 5,
    failureThreshold: 10,
  },
};

function workload(kind: string, name: string, pod: object, spec: object = {}): object {
  const labels = { app: name, kind };
  const tolerations = [{ key: 'node-role.kubernetes.io/control-plane', operator: 'Exists' }];
  // These pods request no resources, so the scheduler needs a preference to spread them.
  const topologySpreadConstraints = [
    {
      maxSkew: 1,
      topologyKey: HOSTNAME,
      whenUnsatisfiable: 'ScheduleAnyway',
      labelSelector: { matchLabels: { kind } },
    },
  ];
  const template = {
    metadata: { labels },
    spec: { containers: [CONTAINER], tolerations, topologySpreadConstraints, ...pod },
  };
  return {
    ...{ apiVersion: 'apps/v1', kind, metadata: { namespace: NAMESPACE, name } },
    spec: { replicas: REPLICAS[name], selector: { matchLabels: labels }, template, ...spec },
  };
}

/** Creates the workloads afresh, because a round of drains leaves the last node empty. It does not wait for them. */
export async function deployWorkloads(cluster: TalosCluster): Promise<void> {
  const home = cluster.machines[Math.floor(cluster.machines.length / 2)]?.name;
  const items = [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } },
    // It has no PodDisruptionBudget, so only the program that drains can keep its majority.
    workload('StatefulSet', STATEFUL_SET, {}, { serviceName: STATEFUL_SET }),
    ...SINGLES.map((name) => workload('Deployment', name, name === TIED ? { nodeSelector: { [HOSTNAME]: home } } : {})),
  ];
  // Both commands are safe to repeat, and an API server that has just started on a busy host can time out.
  const timeoutMs = 300_000;
  const kubectl = (args: string[], input = ''): Promise<string> =>
    waitFor(
      `kubectl ${args[0]}`,
      timeoutMs,
      async () => succeeded(args[0], await cluster.kubectl(args, { input, timeoutMs })),
      1_000,
    );
  await kubectl(['delete', 'namespace', NAMESPACE, '--ignore-not-found', '--request-timeout=0']);
  await kubectl(['apply', '--validate=false', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
}
