import type { CaRotationStatus, CaStage, CaTarget } from '../../api/v1alpha1/index.ts';
import type { TargetDescriptor } from './ca/targets/descriptor.ts';
import type { Blocker, Decision } from './decision.ts';
import type { MachineObservation, Observation, Reading, TalosReading, TargetMaterial } from './observation.ts';
import type { Track } from './track.ts';

/** Durations and limits. A rehearsal may shorten them. */
export interface Settings {
  /** Time that extension API servers get between reading the new aggregator CA and meeting it. */
  readonly aggregatorSettleMs: number;
  /** How long extension-apiserver-authentication must stay right after its reset. */
  readonly authenticationWatchMs: number;
  /** After how long a machine that still reports the boot it should leave is asked again. */
  readonly rebootRetryMs: number;
  /** After how long a machine that does not come back stops the rotation. */
  readonly rebootDeadlineMs: number;
  /** How long a drain may take before the pods that hold it are reported. */
  readonly drainDeadlineMs: number;
  /** How long the evacuation hook may be at work before that is reported. */
  readonly evacuationDeadlineMs: number;
  /** How long an expected disturbance may last before it counts as blocked. */
  readonly graceMs: number;
  /** After its deadline, how long a call of ours may still take effect on a machine that answers. */
  readonly quiescenceMarginMs: number;
  /** How long an abandoned rotation waits for machines that the new CAs cannot be taken back from. */
  readonly abandonPatienceMs: number;
  /** How long the restart of a workload may take before it counts as held. */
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

/** What every decision is made from. */
export interface Context {
  readonly observation: Observation;
  readonly settings: Settings;
  /** Rewriting counts as Issuing here, because the nodes have the same config in both. */
  readonly stage: CaStage;
  /** The state of the rollout and of its reboots, and that of the CA track. */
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

/** A step of a stage: a decision, or `undefined` when it has nothing left to do. */
export type Step = (context: Context) => Decision | undefined;

/** A condition that must hold before a disruptive step: what is in the way, or `undefined`. */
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

/** The nodes that this operation has cordoned, including a worker that was excluded afterwards. */
export function cordonedByUs({ observation, setAside = [] }: Context): MachineObservation[] {
  return [...observation.machines, ...setAside].filter(isCordonedByUs);
}

/** The answer for the first item that has one. Later items are not asked. */
export function firstAnswer<T, R>(items: readonly T[], ask: (item: T) => R | undefined): R | undefined {
  for (const item of items) {
    const answer = ask(item);
    if (answer !== undefined) return answer;
  }
  return undefined;
}

/** The answer of the first of these gates or steps that has one. */
export function firstOf<C, R>(rules: readonly ((context: C) => R | undefined)[], context: C): R | undefined {
  return firstAnswer(rules, (rule) => rule(context));
}

/** The first answer for a node whose Talos API answered. */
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

/** The same, but at most as long as this process has watched the operation. No change of a clock can shorten it. */
export function waitedSince(context: Context, timestamp: string | undefined): number {
  const { now, watchedSince } = context.observation;
  return Math.min(elapsedSince(context, timestamp), now - watchedSince);
}

/** The same for a wait that continues across processes. It leaves out what the clocks show to be no real time. */
export function settledSince(context: Context, timestamp: string | undefined): number {
  const elapsedMs = elapsedSince(context, timestamp);
  return Math.max(waitedSince(context, timestamp), elapsedMs - (context.observation.clockErrorMs ?? 0));
}

/** The observation's time as the status writes it. */
export function timestamp(context: Context): string {
  return new Date(context.observation.now).toISOString();
}
