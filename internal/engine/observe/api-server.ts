import { type KubeClient, type PodObject, parseTime, pathOf, readApiServerHealth } from '../../../pkg/kube/index.ts';
import { STATIC_POD_STATUS, type StaticPodStatus, type TalosMachine } from '../../../pkg/talos/index.ts';
import type { ApiServerReading } from '../../rotation/observation.ts';
import type { MachineRef, Session } from '../session.ts';

/** An API server that crashes stays in the `kubernetes` Service until its lease of this length expires. */
const ENDPOINT_LEASE_MS = 15_000;

/** The EndpointSlice of the `kubernetes` Service. */
export const SERVICE_SLICE_PATH = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes';

/** A control plane, with the IDs of the kube-apiserver containers that run on it now. */
export interface ApiServerInput {
  readonly session: Session;
  readonly machine: MachineRef;
  readonly running: readonly string[];
  readonly now: number;
}

/** Whether a node's API server is ready: by its `/readyz`, or indirectly if this host has never had a route to it. */
export async function readApiServer(input: ApiServerInput): Promise<ApiServerReading> {
  const { session, machine } = input;
  try {
    return await session.kube(machine, readHealth);
  } catch (error) {
    if (!session.mayBeFirewalled(machine, error) || !(await isReportedReady(input).catch(() => false))) throw error;
    return { ready: true, message: 'ok', indirect: true };
  }
}

async function readHealth(client: KubeClient): Promise<ApiServerReading> {
  const health = await readApiServerHealth(client, { fresh: true, deadlineMs: 5_000 });
  return {
    ready: health.ready,
    message: health.ready ? 'ok' : `failing: ${health.failing.join(', ') || 'unnamed checks'}`,
  };
}

/** What the kubelet reports about the kube-apiserver pod. */
type PodReport = Pick<StaticPodStatus, 'ready' | 'containerId' | 'startedAt'>;

/**
 * Reads the pod status that Talos got from the kubelet. Talos trusts only the issuing CA for that call. If the kubelet
 * has a signed serving certificate, the status is therefore missing from Issuing until that certificate is replaced in
 * Dropping.
 */
export async function readStaticPodStatus(client: TalosMachine, node: string): Promise<PodReport | undefined> {
  return (await client.get(STATIC_POD_STATUS, { id: `kube-system/kube-apiserver-${node}` }))?.spec;
}

/** Reads the kube-apiserver pod's status from its mirror pod in Kubernetes. */
async function readMirrorPod(client: KubeClient, node: string): Promise<PodReport> {
  const { status } = await client.request<PodObject>({
    method: 'GET',
    path: pathOf('api', 'v1', 'namespaces', 'kube-system', 'pods', `kube-apiserver-${node}`),
    doing: `read the kube-apiserver pod of ${node}`,
  });
  const container = status?.containerStatuses?.find(({ name }) => name === 'kube-apiserver');
  return {
    ready: status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true,
    containerId: container?.containerID ?? '',
    startedAt: parseTime(container?.state?.running?.startedAt),
  };
}

/** The kubelet's report on this kube-apiserver container, if it has made one. */
export async function readCurrentPod(
  session: Session,
  machine: MachineRef,
  container: string,
): Promise<PodReport | undefined> {
  // The pod's status lags in both Talos and Kubernetes, and may still describe the previous container.
  const isCurrent = (pod: PodReport | undefined): boolean => pod?.containerId.includes(container) === true;
  const ofTalos = await session.talos(machine, (client) => readStaticPodStatus(client, machine.name));
  const pod = isCurrent(ofTalos)
    ? ofTalos
    : await session.anyKube(session.network.controlPlanes(), (client) => readMirrorPod(client, machine.name));
  return isCurrent(pod) ? pod : undefined;
}

async function isReportedReady({ session, machine, running, now }: ApiServerInput): Promise<boolean> {
  const [container, ...others] = running;
  if (container === undefined || others.length > 0) return false;
  const planes = session.network.controlPlanes();
  const pod = await readCurrentPod(session, machine, container);
  if (!pod?.ready || now - (pod.startedAt ?? now) < ENDPOINT_LEASE_MS) return false;
  // A pod without a readiness probe is Ready at once. An API server joins the Service only when it is ready.
  const serving = await session.anyKube(planes, readServiceAddresses);
  const listed = planes.filter(({ address, otherAddresses = [] }) =>
    [address, ...otherAddresses].some((each) => serving.includes(each)),
  );
  // With a custom --advertise-address, the Service names no node.
  return (listed.length === 0 && serving.length > 0) || listed.some(({ name }) => name === machine.name);
}

/** The addresses to which the `kubernetes` Service sends requests. */
export async function readServiceAddresses(client: KubeClient): Promise<readonly string[]> {
  const slice = await client.request<{ endpoints?: readonly { addresses: readonly string[] }[] | null }>({
    method: 'GET',
    path: SERVICE_SLICE_PATH,
    doing: 'read the endpoints of the kubernetes Service',
  });
  return slice.endpoints?.flatMap(({ addresses }) => addresses) ?? [];
}
