import type { CaRotationStatus, CaStage, CaTarget } from '../../api/v1alpha1/index.ts';
import type { TargetDescriptor } from './ca/targets/descriptor.ts';
import type { Blocker, Decision } from './decision.ts';
import type { MachineObservation, Observation, Reading, TalosReading, TargetMaterial } from './observation.ts';
import type { Track } from './track.ts';

/** Durations and limits. A rehearsal may shorten them. */
export interface Settings {
  /** How long extension API servers get to load the new aggregator CA before it signs a certificate. */
  readonly aggregatorSettleMs: number;
  /** How long extension-apiserver-authentication must stay correct after its reset. */
  readonly authenticationWatchMs: number;
  /** How long Ichor waits before it repeats a reboot request to a node whose boot ID has not changed. */
  readonly rebootRetryMs: number;
  /** How long a node may take to come back from a reboot before the rotation blocks. */
  readonly rebootDeadlineMs: number;
  /** How long Ichor waits for a workload between reboots. It is also the default timeout of a drain. */
  readonly drainDeadlineMs: number;
  /** How long the evacuation hook may keep working before Ichor reports it as overdue. */
  readonly evacuationDeadlineMs: number;
  /** How long an expected disturbance may last before it counts as blocked. */
  readonly graceMs: number;
  /** How long after its deadline a request may still take effect on a reachable node. */
  readonly quiescenceMarginMs: number;
  /** How long an abort waits for nodes that it cannot roll back. */
  readonly abandonPatienceMs: number;
  /** How long the restart of a workload may take before it counts as stuck. */
  readonly rolloutDeadlineMs: number;
  /** The smallest default batch of workers; see `workerBatchSize`. */
  readonly workersAtOnce: number;
  /** How many workloads are restarted at once. */
  readonly restartsAtOnce: number;
  /** The longest wait for projected tokens to be renewed. Only a rehearsal sets it. */
  readonly tokenWaitLimitMs?: number;
}

/** The settings for real clusters. */
export const DEFAULT_SETTINGS: Settings = {
  aggregatorSettleMs: 120_000,
  authenticationWatchMs: 120_000,
  rebootRetryMs: 300_000,
  rebootDeadlineMs: 1_200_000,
  drainDeadlineMs: 300_000,
  evacuationDeadlineMs: 3_600_000,
  graceMs: 180_000,
  quiescenceMarginMs: 10_000,
  abandonPatienceMs: 300_000,
  rolloutDeadlineMs: 1_200_000,
  workersAtOnce: 5,
  restartsAtOnce: 2,
};

/** The input from which Ichor chooses an operation's next step. */
export interface Context {
  readonly observation: Observation;
  readonly settings: Settings;
  /** The operation's stage. Rewriting counts as Issuing here, because the nodes have the same config in both. */
  readonly stage: CaStage;
  /** The stored progress of the config rollout, the reboots and the CA rotation. */
  readonly status: CaRotationStatus;
  readonly tracks: readonly Track[];
  /** The CAs that the operation replaces, if any. */
  readonly targets: readonly TargetDescriptor[];
  readonly material: Readonly<Partial<Record<CaTarget, TargetMaterial>>>;
  /** Nodes that the gates skip, because they cannot become healthy before they get their next config. */
  readonly cutOff?: ReadonlySet<string>;
  /** The workers that were removed from `observation`; see membership/participation.ts. */
  readonly setAside?: readonly MachineObservation[];
  /** The node that is about to reboot. Set only while the gates check that the others can do without it. */
  readonly rebooted?: string;
}

/** A step of a stage. It returns what to do next (act, wait or block), or `undefined` when it is finished. */
export type Step = (context: Context) => Decision | undefined;

/** A check before a disruptive step. It returns what blocks the step, or `undefined`. */
export type Gate = (context: Context) => Blocker | undefined;

/** A machine whose Talos API answered. */
export interface KnownMachine extends MachineObservation {
  readonly talos: Extract<Reading<TalosReading>, { known: true }>;
}

/** The control planes, sorted by name. */
export function controlPlanes(context: Context): readonly MachineObservation[] {
  return context.observation.machines.filter((machine) => machine.role === 'controlplane');
}

/** The workers, sorted by name. */
export function workers(context: Context): readonly MachineObservation[] {
  return context.observation.machines.filter((machine) => machine.role === 'worker');
}

/** Whether the machine's own Talos API answered. */
export function isKnown(machine: MachineObservation): machine is KnownMachine {
  return machine.talos.known;
}

/** Whether the node's etcd member is the leader. */
export function isLeader({ talos: { value } }: KnownMachine): boolean {
  return value.etcd?.known === true && value.etcd.value.leaderId === value.etcd.value.memberId;
}

/** Whether the node's etcd service is running and healthy. */
export function hasHealthyEtcd({ talos }: MachineObservation): boolean {
  return talos.known && talos.value.etcdService?.running === true && talos.value.etcdService.healthy;
}

/** Whether Ichor has cordoned the node. */
export function isCordonedByUs({ node }: MachineObservation): boolean {
  return node.known && node.value?.cordonedByUs === true;
}

/** The nodes, including the workers that are set aside. */
export function everyNode({ observation, setAside = [] }: Context): MachineObservation[] {
  return [...observation.machines, ...setAside];
}

/** The nodes that this operation has cordoned, including a worker that was excluded afterwards. */
export function cordonedByUs(context: Context): MachineObservation[] {
  return everyNode(context).filter(isCordonedByUs);
}

/** The first result of `ask` that is not `undefined`. Later items are skipped. */
export function firstAnswer<T, R>(items: readonly T[], ask: (item: T) => R | undefined): R | undefined {
  for (const item of items) {
    const answer = ask(item);
    if (answer !== undefined) return answer;
  }
  return undefined;
}

/** Runs these gates or steps in order, and returns the first result that is not `undefined`. */
export function firstOf<C, R>(rules: readonly ((context: C) => R | undefined)[], context: C): R | undefined {
  return firstAnswer(rules, (rule) => rule(context));
}

/** Calls `ask` for each node whose Talos API answered, and returns the first result that is not `undefined`. */
export function askNodes<R>({ observation }: Context, ask: (node: KnownMachine) => R | undefined): R | undefined {
  return firstAnswer(observation.machines.filter(isKnown), ask);
}

/** Whether a CA of this rotation has the property. */
export function anyTarget(context: Context, has: (target: TargetDescriptor) => boolean): boolean {
  return context.targets.some(has);
}

/** Milliseconds since a timestamp of the status; Infinity for one that was never written. */
export function elapsedSince(context: Context, timestamp: string | undefined): number {
  return timestamp === undefined ? Number.POSITIVE_INFINITY : context.observation.now - Date.parse(timestamp);
}

/**
 * Like `elapsedSince`, but at most the time that this process has watched the operation. A clock change therefore
 * cannot shorten a wait.
 */
export function waitedSince(context: Context, timestamp: string | undefined): number {
  const { now, watchedSince } = context.observation;
  return Math.min(elapsedSince(context, timestamp), now - watchedSince);
}

/** Like `elapsedSince`, for a wait that continues across processes. It subtracts time that is due to clock error. */
export function settledSince(context: Context, timestamp: string | undefined): number {
  const elapsedMs = elapsedSince(context, timestamp);
  return Math.max(waitedSince(context, timestamp), elapsedMs - (context.observation.clockErrorMs ?? 0));
}

/** The time of the observation, in the format of the status. */
export function timestamp(context: Context): string {
  return new Date(context.observation.now).toISOString();
}
