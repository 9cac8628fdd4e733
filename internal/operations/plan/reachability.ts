import type { CaTarget, OperationSpec } from '../../../api/v1alpha1/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import { fromKubeconfig, readApiServerHealth } from '../../../pkg/kube/index.ts';
import { locate, userEndpoint } from '../../engine/index.ts';
import { targetsOf } from '../../rotation/ca/needs.ts';
import { someNames } from '../../rotation/names.ts';
import { blocking, type Draft, type Note, notes } from '../../rotation/notes.ts';
import type { MachineObservation, Observation } from '../../rotation/observation.ts';
import type { ClusterView } from '../cluster-view.ts';

/** The maximum number of endpoints to list, which is enough for every port of a small cluster. */
const NAMED = 20;

type Machines = readonly MachineObservation[];

/** Tries everything that a later stage connects to, and says what this host cannot reach directly. */
export async function reachabilityNotes(view: ClusterView, observation: Observation): Promise<Note[]> {
  const { machines, operation } = observation;
  const cas = targetsOf(observation);
  // Probe only the nodes that answer. The others need no warning, because they already block the plan.
  const answering = cas.length === 0 ? [] : machines.filter(({ talos }) => talos.known);
  const found = await Promise.all([
    closedPorts(view, answering, cas, operation.spec),
    kubernetesEndpoint(view, answering),
  ]);
  return notes('check', ...routeWarnings(view, machines), ...found.flat());
}

/** The nodes and API servers that are not reached directly, and explicit addresses that had no effect. */
export function routeWarnings({ session }: Pick<ClusterView, 'session'>, machines: Machines): string[] {
  const proxied = machines.filter(({ via, talos }) => talos.known && via !== undefined);
  const hidden = machines.filter(({ apiServer }) => apiServer?.known === true && apiServer.value.indirect === true);
  const explicit = machines.length === 0 ? [] : Object.keys(session.network.access.nodeAddresses ?? {});
  const warn = (names: readonly string[], text: (list: string) => string): string[] =>
    names.length === 0 ? [] : [text(someNames(names, NAMED))];
  return [
    ...warn(
      explicit.filter((name) => !machines.some((machine) => machine.name === name)),
      (list) => `An address is set for ${list}, but the cluster has no such node.`,
    ),
    ...warn(
      explicit.filter((name) => proxied.some((machine) => machine.name === name)),
      (list) => `The address set for ${list} is unreachable or leads to another node, and is not used.`,
    ),
    ...warn(
      proxied.map(({ name, via }) => `${name} (through ${via})`),
      (list) => `No direct route to the Talos API of ${list}. A control plane forwards the calls.`,
    ),
    ...warn(
      hidden.map(({ name }) => name),
      (list) =>
        `No direct route to kube-apiserver on ${list}. Readiness is verified indirectly, from the pod status and the kubernetes Service.`,
    ),
  ];
}

async function closedPorts(
  view: ClusterView,
  machines: Machines,
  targets: readonly CaTarget[],
  { unreachableEndpoints }: OperationSpec,
): Promise<Draft[]> {
  const found = await view.unreachableEndpoints(machines.map(locate), targets);
  if (found.length === 0) return [];
  const places = found.map(({ where }) => where);
  const closed = `This host cannot reach ${someNames(places, NAMED)}.`;
  if (unreachableEndpoints !== 'Hold') return [`${closed} These are verified indirectly, from what each node reports.`];
  const isEtcdHidden = found.some(({ port }) => port === 2379 || port === 2380);
  return [
    blocking(
      `${closed} With --unreachable-endpoints hold, the rotation blocks in Finalizing until these ports are open.`,
    ),
    ...(isEtcdHidden
      ? ['Without a direct check of etcd, each control plane reboots three times instead of twice.']
      : []),
  ];
}

/** Warns if this host cannot use the Kubernetes endpoint at which the hand-off will test the new kubeconfig. */
async function kubernetesEndpoint(view: ClusterView, machines: Machines): Promise<Draft[]> {
  const planes = machines.filter(({ role }) => role === 'controlplane');
  if (planes.length === 0) return [];
  const { connections, network } = view.session;
  try {
    const issued = await view.issueKubeconfig(planes);
    const client = connections.kube({ ...(await fromKubeconfig(issued.expose())), ...userEndpoint(network.access) });
    await readApiServerHealth(client, { deadlineMs: 10_000 }).finally(() => client.close());
    return [];
  } catch (error) {
    return [
      [
        `The Kubernetes endpoint does not work from this host (${messageOf(error)}). The new kubeconfig will be verified on the control planes instead.`,
        'To use another endpoint, pass --k8s-endpoint.',
      ],
    ];
  }
}
