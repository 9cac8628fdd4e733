import type { ContainerStatus, ServiceStatus, TalosMachine } from '../../../pkg/talos/index.ts';
import type { KnownMachine } from '../../rotation/context.ts';
import type { MachineObservation, ServiceReading, TalosReading } from '../../rotation/observation.ts';
import type { Session } from '../session.ts';
import { readingOf } from '../unknown.ts';
import { readApiServer } from './api-server.ts';

/**
 * Updates a node's reading with the current state of its kubelet, etcd and kube-apiserver. Returns `undefined` if the
 * rest of the reading no longer holds, because the node has rebooted or cannot be read.
 */
export async function observeProcesses(
  session: Session,
  machine: KnownMachine,
  now: number,
): Promise<MachineObservation | undefined> {
  const isPlane = machine.role === 'controlplane';
  const reading = await readingOf(() =>
    session.talos(machine, (client) =>
      Promise.all([client.bootId(), client.services(), isPlane ? readApiServerContainers(client) : undefined]),
    ),
  );
  if (!reading.known) return undefined;
  const [bootId, services, containers] = reading.value;
  const { apiServerPods: _previous, ...kept } = machine.talos.value;
  if (bootId !== kept.bootId) return undefined;
  const value = { ...kept, kubelet: serviceOf(services, 'kubelet') };
  if (containers === undefined) return { ...machine, talos: { known: true, value } };
  return {
    ...machine,
    talos: { known: true, value: { ...value, etcdService: serviceOf(services, 'etcd'), ...containers } },
    apiServer: await readingOf(() => readApiServer({ session, machine, now, running: containers.apiServers ?? [] })),
  };
}

/** The state of one Talos service. */
export function serviceOf(services: readonly ServiceStatus[], id: string): ServiceReading {
  const service = services.find((each) => each.id === id);
  const startedAt = startOf(service?.events ?? []);
  return {
    running: service?.state === 'Running',
    healthy: service?.healthy === true,
    ...(startedAt === undefined ? {} : { startedAt }),
  };
}

/** The number of events that Talos keeps per service. A full list may have lost its earliest events. */
const KEPT_EVENTS = 64;

/**
 * When a service started: the last `Running` event that follows another state. Each health change adds a further
 * `Running` event (docs/development/talos-observed.md).
 */
function startOf(events: ServiceStatus['events']): number | undefined {
  const isStart = (at: number): boolean =>
    at === 0 ? events.length < KEPT_EVENTS : events[at - 1]?.state !== 'Running';
  return events.findLast(({ state }, at) => state === 'Running' && isStart(at))?.at;
}

/** The containers and the pods of kube-apiserver on a control plane. */
export async function readApiServerContainers(
  client: TalosMachine,
): Promise<Pick<TalosReading, 'apiServers' | 'apiServerPods'>> {
  const containers = await client.containers();
  const apiServerPods = containers.flatMap(({ podId, podUid }) => (podId.startsWith(API_SERVER_POD) && podUid) || []);
  return { apiServers: apiServersAmong(containers), ...(apiServerPods.length > 0 && { apiServerPods }) };
}

/**
 * The static pod's name, without the Node name that follows it. The pod name is needed because hosted clusters run
 * containers that are also called kube-apiserver.
 */
const API_SERVER_POD = 'kube-system/kube-apiserver-';

/** The IDs of the kube-apiserver containers on a control plane. There are two while the previous one is still exiting. */
export function apiServersAmong(containers: readonly ContainerStatus[]): string[] {
  return containers
    .filter(({ podId, name }) => podId.startsWith(API_SERVER_POD) && name === 'kube-apiserver')
    .filter(({ sandbox, status }) => !sandbox && status === 'CONTAINER_RUNNING')
    .map(({ id }) => id.split(':').at(-1) ?? id);
}
