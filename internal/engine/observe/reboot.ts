import type { CaRotationStatus, OperationSpec } from '../../../api/v1alpha1/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import {
  type ComebackCache,
  hasUnplacedPods,
  readPodsAtStake,
  type StakeOptions,
} from '../../../pkg/kube/nodes/drain-workloads.ts';
import { readOutages, readReadiness } from '../../../pkg/kube/nodes/readiness.ts';
import { createMemberReader } from '../../../pkg/kube/workloads/members.ts';
import type { Observation } from '../../rotation/observation.ts';
import { rebootsNext } from '../../rotation/reboot/clearance.ts';
import type { RebootObservation, RebootWorkloads } from '../../rotation/reboot/model.ts';
import { awaitsWorkloads } from '../../rotation/reboot/readiness.ts';
import { lastStopped } from '../workloads/last-stopped.ts';
import { readStorageReports } from '../workloads/reporters.ts';
import { viaAny } from './kubernetes.ts';
import type { Memory, Observed, ObserveInput } from './observe.ts';

/** How long the check that a pod can come back is reused. It takes several calls, and runs admission webhooks. */
const COMEBACK_VALID_MS = 25_000;

/** For this long after an operation's last reboot, the storage may still be recovering from it. */
const RECOVERING_MS = 3_600_000;

const caches = new WeakMap<Memory, { readonly at: number; readonly pods: ComebackCache }>();

/** Adds storage and workloads to an observation, while a node is being prepared for its reboot. */
export async function observeReboot(input: ObserveInput, observed: Observed): Promise<Observed> {
  const { observation } = observed;
  return { ...observed, observation: { ...observation, reboot: await readReboot(input, observation) } };
}

async function readReboot(input: ObserveInput, { operation, machines, now }: Observation): Promise<RebootObservation> {
  const { caRotation: status } = operation.status;
  const node = status.etcdDraining ?? machines.find((machine) => rebootsNext(status, machine))?.name;
  if ((node === undefined && !awaitsWorkloads(status)) || status.etcdRebooting !== undefined) return {};
  const ask = machines.filter(({ apiServer }) => apiServer?.known && apiServer.value.ready);
  const servers = { session: input.session, ask };
  const stoppedWorkload = lastStopped(operation, input.session.restarts) && status.stoppedWorkload;
  const options = { spec: operation.spec, now, cache: cacheOf(input), isOnlyNode: machines.length === 1 };
  const [storage, workloads] = await Promise.all([
    node !== undefined && status.etcdDraining === undefined
      ? viaAny(servers, (client) => readStorageReports(client, operation, input.ports.store))
      : undefined,
    viaAny(servers, (client) => readRebootWorkloads(client, node, { ...status, stoppedWorkload }, options)),
  ]);
  const isFirst = storage?.known && storage.value.length > 0 && status.etcdRestartedAt === undefined;
  const earlier = (isFirst ? await input.ports.store.listOperations() : [])
    .map((each) => each.status.caRotation)
    .findLast(({ etcdRestartedAt = '' }) => now - Date.parse(etcdRestartedAt) < RECOVERING_MS);
  return { storage, workloads, earlierFaults: earlier?.storageFaults };
}

/** Reads the pods of a node, and the workloads that the latest reboot, drain or restart stopped. */
export async function readRebootWorkloads(
  client: KubeClient,
  node: string | undefined,
  { takenDown = [], readyBefore = [], drainStartedAt, drainCutoff, stoppedWorkload }: Partial<CaRotationStatus>,
  { spec, now, ...options }: StakeOptions & { readonly spec?: OperationSpec; readonly now?: number } = {},
): Promise<RebootWorkloads> {
  const isDraining = drainStartedAt !== undefined;
  const emptied = [...takenDown, stoppedWorkload].flatMap((each) => (each ? { owner: each.owner, ready: 1 } : []));
  const stopped = new Map([...emptied, ...(isDraining ? [] : readyBefore)].map((each) => [each.owner, each]));
  const membersIn = createMemberReader(client);
  const [pods, readiness, down] = await Promise.all([
    node === undefined || spec?.drain === 'Never' ? [] : readPodsAtStake(client, [node], { ...options, membersIn }),
    node === undefined || isDraining ? undefined : readReadiness(client, node, membersIn, now),
    readOutages(client, [...stopped.values()], { excluded: spec?.excludeNodes, membersIn, now }),
  ]);
  const moving = readyBefore.filter(({ owner }) => isDraining && pods.some((each) => each.owner === owner));
  const short = await readOutages(client, moving, { excluded: spec?.excludeNodes, membersIn, now });
  const isAsked = drainCutoff !== undefined && down.some(({ state }) => state === 'starting');
  return {
    pods,
    ...readiness,
    down,
    short,
    awaitsNode: isAsked && (await hasUnplacedPods(client, Date.parse(drainCutoff))),
  };
}

function cacheOf({ memory, ports }: ObserveInput): ComebackCache {
  const at = ports.clock.monotonic();
  const known = caches.get(memory);
  const cache = known !== undefined && at - known.at < COMEBACK_VALID_MS ? known : { at, pods: new Map() };
  caches.set(memory, cache);
  return cache.pods;
}
