import type { CaRotationStatus, OperationSpec } from '../../../api/v1alpha1/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import {
  type RoomCache,
  readPodsAtStake,
  type StakeCache,
  type StakeOptions,
} from '../../../pkg/kube/nodes/drain-workloads.ts';
import { readOutages, readReadiness } from '../../../pkg/kube/nodes/readiness.ts';
import { createMemberReader } from '../../../pkg/kube/workloads/members.ts';
import { drainsNodes } from '../../rotation/drain/policy.ts';
import type { Observation } from '../../rotation/observation.ts';
import { rebootsNext } from '../../rotation/reboot/clearance.ts';
import type { RebootObservation, RebootWorkloads } from '../../rotation/reboot/model.ts';
import { awaitsWorkloads } from '../../rotation/reboot/readiness.ts';
import { unaskedNodes } from '../../rotation/reboot/unasked.ts';
import { contextOf } from '../../rotation/tracks.ts';
import { wallTime } from '../../rotation/wall-time.ts';
import { isUrgent } from '../../rotation/workloads/restart.ts';
import { lastStopped } from '../workloads/last-stopped.ts';
import { readUnacceptedLosses } from '../workloads/reboot-losses.ts';
import { readStorageReports } from '../workloads/reporters.ts';
import { viaAny } from './kubernetes.ts';
import { createLeaderWatch, type LeaderWatch, readLeaderLeases } from './leaders.ts';
import type { Memory, Observed, ObserveInput } from './observe.ts';

/** How long the checks of a pod are reused. They take several calls, and run admission webhooks. */
const CHECKS_VALID_MS = 25_000;

/** For this long after an operation's last reboot, the storage may still be recovering from it. */
const RECOVERING_MS = 3_600_000;

const caches = new WeakMap<Memory, { readonly at: number; readonly pods: StakeCache }>();

const rooms = new WeakMap<Memory, RoomCache & { readonly drainStartedAt: string }>();

const leaders = new WeakMap<Memory, LeaderWatch>();

/** Adds storage and workloads to an observation, while a node is being prepared for its reboot. */
export async function observeReboot(input: ObserveInput, observed: Observed): Promise<Observed> {
  const { observation } = observed;
  const [reboot, losses] = await Promise.all([readReboot(input, observed), readUnasked(input, observation)]);
  return { ...observed, observation: { ...observation, reboot: { ...reboot, ...(losses && { losses }) } } };
}

async function readUnasked({ session }: ObserveInput, observation: Observation): Promise<RebootObservation['losses']> {
  const { caRotation: status } = observation.operation.status;
  if ((status.etcdDraining ?? status.etcdRebooting) !== undefined) return undefined;
  const next = observation.machines.find((machine) => rebootsNext(status, machine));
  const nodes = unaskedNodes(contextOf(observation), next);
  return nodes.length === 0 ? undefined : readUnacceptedLosses(session, observation, nodes);
}

async function readReboot(input: ObserveInput, { observation, aheadMs }: Observed): Promise<RebootObservation> {
  const { operation, machines, now } = observation;
  const { caRotation: status } = operation.status;
  const node = status.etcdDraining ?? machines.find((machine) => rebootsNext(status, machine))?.name;
  const isCareful = drainsNodes(observation) && !isUrgent(operation);
  const isBeforeCordon = isCareful && node !== undefined && status.drainStartedAt === undefined;
  // A reading from before a reboot or a restart says nothing about the leaders after it.
  if (!isBeforeCordon) leaders.delete(input.memory);
  if ((node === undefined && !awaitsWorkloads(status)) || status.etcdRebooting !== undefined) return {};
  const ask = machines.filter(({ apiServer }) => apiServer?.known && apiServer.value.ready);
  const servers = { session: input.session, ask };
  const stoppedWorkload = lastStopped(operation, input.session.restarts) && status.stoppedWorkload;
  // Any API server may have dated a deletion, and the slowest clock cuts no grace period short.
  const offsets = ask.map((each) => (each.node.known && each.node.value?.clockAheadMs) || 0);
  const options = {
    spec: operation.spec,
    now: wallTime({ now, aheadMs }),
    startedAt: Date.parse(operation.metadata.creationTimestamp),
    clockAheadMs: Math.min(0, aheadMs) + Math.min(0, ...offsets),
    cache: cacheOf(input),
    room: isCareful ? roomOf(input, status) : undefined,
    asksEveryPod: isCareful,
    isOnlyNode: machines.length === 1,
  };
  const [storage, workloads, leases] = await Promise.all([
    node !== undefined && status.etcdDraining === undefined
      ? viaAny(servers, (client) => readStorageReports(client, operation, input.ports.store))
      : undefined,
    viaAny(servers, (client) => readRebootWorkloads(client, node, { ...status, stoppedWorkload }, options)),
    isBeforeCordon ? viaAny(servers, readLeaderLeases) : undefined,
  ]);
  const isFirst = storage?.known && storage.value.length > 0 && status.etcdRestartedAt === undefined;
  const earlier = (isFirst ? await input.ports.store.listOperations() : [])
    .map((each) => each.status.caRotation)
    .findLast(({ etcdRestartedAt = '' }) => now - Date.parse(etcdRestartedAt) < RECOVERING_MS);
  const leaderless = leases && leadersOf(input).see(leases.known ? leases.value : undefined);
  return { storage, workloads, leaderless, earlierFaults: earlier?.storageFaults };
}

/** Reads the pods of a node, and the workloads that the latest reboot, drain or restart stopped. */
export async function readRebootWorkloads(
  client: KubeClient,
  node: string | undefined,
  status: Partial<CaRotationStatus>,
  { spec, ...options }: StakeOptions & { readonly spec?: OperationSpec },
): Promise<RebootWorkloads> {
  const { takenDown = [], readyBefore = [], drainStartedAt, stoppedWorkload, tiedWorkloads: tied } = status;
  const isDraining = drainStartedAt !== undefined;
  const emptied = [...takenDown, stoppedWorkload].flatMap((each) => (each ? { owner: each.owner, ready: 1 } : []));
  // A single node ends a stage without waiting, so by its next reboot only the records have the counts.
  const records = (options.isOnlyNode && !isDraining && status.workloads) || [];
  const earlier = records.flatMap(({ owner, readyBefore: ready, apiVersion }) =>
    ready ? { owner, ready, apiVersion } : [],
  );
  const stopped = new Map([...emptied, ...earlier, ...readyBefore].map((each) => [each.owner, each]));
  const [{ now }, membersIn] = [options, createMemberReader(client)];
  const [readiness, down] = await Promise.all([
    node === undefined || isDraining ? undefined : readReadiness(client, node, membersIn, now),
    readOutages(client, [...stopped.values()], { excluded: spec?.excludeNodes, membersIn, now }),
  ]);
  const unplaced = isDraining ? down.filter(({ state }) => state === 'unplaced').map(({ owner }) => owner) : undefined;
  const isRead = node !== undefined && spec?.drain !== 'Never';
  const pods = isRead ? await readPodsAtStake(client, [node], { ...options, unplaced, tied, membersIn }) : [];
  return { pods, ...readiness, down };
}

function cacheOf({ memory, ports }: ObserveInput): StakeCache {
  const at = ports.clock.monotonic();
  const known = caches.get(memory);
  if (known !== undefined && at - known.at < CHECKS_VALID_MS) return known.pods;
  const pods: StakeCache = { comebacks: new Map(), volumes: new Map(), evictable: new Set() };
  caches.set(memory, { at, pods });
  return pods;
}

/** Each drain has one prediction, so that its order does not change while pods are on their way. */
function roomOf({ memory }: ObserveInput, { drainStartedAt }: CaRotationStatus): RoomCache | undefined {
  if (drainStartedAt === undefined) return undefined;
  if (rooms.get(memory)?.drainStartedAt !== drainStartedAt) rooms.set(memory, { drainStartedAt });
  return rooms.get(memory);
}

function leadersOf({ memory, ports }: ObserveInput): LeaderWatch {
  return leaders.getOrInsertComputed(memory, () => createLeaderWatch(ports.clock));
}
