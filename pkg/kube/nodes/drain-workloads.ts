import type { PodObject } from '../objects.ts';
import type { Traits } from '../products/product.ts';
import type { KubeClient } from '../transport/client.ts';
import { isKubeError } from '../transport/errors.ts';
import { type NoComeback, whyPodCannotReturn } from '../workloads/comeback.ts';
import {
  createMemberReader,
  formerOwner,
  isKeptRunning,
  isReplaced,
  type MemberReader,
  type Members,
} from '../workloads/members.ts';
import { earlierPodHolds } from '../workloads/ordered-sets.ts';
import { type PodState, startMsOf, stateOf } from '../workloads/pod-start.ts';
import { type PodStop, stopOf } from '../workloads/pod-stop.ts';
import { cannotStart, isReady, troubleOf } from '../workloads/pod-trouble.ts';
import { controllerOf, podsOnNodes } from '../workloads/pods.ts';
import { productOf } from '../workloads/signs.ts';
import { type BudgetVerdict, readBudgets } from './budgets.ts';
import { bypassesCordon, planDrain } from './drain-plan.ts';
import { holdsStorage } from './drain-risks.ts';
import { type Lack, podsWithoutRoom } from './drain-room.ts';
import { type Replicas, readReplicas } from './replicas.ts';
import { type LastCopies, readLastCopies } from './storage-health.ts';
import { createDestinationReader, type TieReader, tiesBy } from './ties.ts';
import { type PodVolume, readVolumes } from './volumes.ts';

/** A pod on a node that is to be drained, and what stopping it means for its workload. */
export interface PodAtStake extends Omit<BudgetVerdict, 'kind'>, PodStop {
  /** `namespace/name` */
  readonly pod: string;
  readonly node: string;
  /** `namespace/Kind/name` */
  readonly owner: string;
  readonly state: PodState;
  /** No other node would run it. That is also true of a pod without a controller. */
  readonly isTied: boolean;
  /** It is not tied, but the other nodes may have no room for it. This is only a prediction; see `room.ts`. */
  readonly lacksRoom?: boolean;
  /** It would lack room even if it moved first, so it takes none from another pod. */
  readonly fitsNowhere?: boolean;
  /** The pods that lack room differ in priority, so some may preempt others and start after all. */
  readonly mayPreempt?: boolean;
  readonly priority?: number | undefined;
  readonly bypassesCordon?: boolean;
  /** Another pod on this node owns it, and takes it along when it leaves. */
  readonly followsOwner?: boolean;
  /** How long it took to become ready. */
  readonly startMs: number;
  /** Set if stopping the pod would lose the workload, a replica or a volume. */
  readonly cannotReturn?: NoComeback | undefined;
  readonly servesVolumes: boolean;
  readonly budget?: BudgetVerdict['kind'];
  /** Set for a storage daemon whose budget protects the only copy of some volumes. */
  readonly lastCopies?: LastCopies | undefined;
  /** Set if it may have to stay, and its volume would then keep a storage daemon's budget in place. */
  readonly holdsDaemon?:
    | {
        /** Why it could not return after a deletion. */
        readonly loss: string | undefined;
      }
    | undefined;
  /** Absent unless a controller keeps the pod running. */
  readonly replicas?: Replicas | undefined;
  readonly product: Traits;
}

/** The results of the costly checks of each pod, by UID. The caller decides how long to keep them. */
export interface StakeCache {
  readonly comebacks: Map<string, NoComeback | undefined>;
  readonly volumes: Map<string, PodVolume[]>;
  /** See `BudgetOptions`. */
  readonly evictable?: Set<string>;
}

/** The pods that lack room, by `namespace/name`, once that has been predicted. */
export interface RoomCache {
  lacking?: ReadonlyMap<string, Lack>;
}

/** Options for `readPodsAtStake`. */
export interface StakeOptions {
  /** In ms since the epoch. */
  readonly now: number;
  /** When the rotation began. The default is `now`. */
  readonly startedAt?: number;
  /** How far the cluster's clock is ahead of `now`. */
  readonly clockAheadMs?: number;
  /** An evicted pod cannot start elsewhere. */
  readonly isOnlyNode?: boolean;
  /** Set during a drain: the workloads whose new pods find no node. Their other pods would find none either. */
  readonly unplaced?: readonly string[] | undefined;
  /** The workloads that found no other node in an earlier drain. */
  readonly tied?: readonly string[] | undefined;
  /** See `BudgetOptions`. */
  readonly asksEveryPod?: boolean;
  readonly cache?: StakeCache;
  /** Asks for `lacksRoom`. */
  readonly room?: RoomCache | undefined;
  readonly membersIn?: MemberReader;
}

const NOT_ASKED: BudgetVerdict = { kind: undefined, refusal: undefined, budgets: [] };

const NAMESPACES_AT_ONCE = 8;

/** The pods that a drain of each of `nodes` concerns. */
export async function readPodsAtStake(
  client: KubeClient,
  nodes: readonly string[],
  options: StakeOptions,
): Promise<PodAtStake[]> {
  return examinePods(client, await podsOnNodes(client, nodes), options);
}

/** Like `readPodsAtStake`, for a caller that has listed the pods of those nodes. */
export async function examinePods(
  client: KubeClient,
  all: readonly PodObject[],
  options: StakeOptions,
): Promise<PodAtStake[]> {
  const { now, clockAheadMs = 0, isOnlyNode = false, asksEveryPod, unplaced, tied, room } = options;
  const { membersIn = createMemberReader(client), startedAt = now } = options;
  const { comebacks, volumes, evictable }: StakeCache = options.cache ?? { comebacks: new Map(), volumes: new Map() };
  const evicted = new Set(planDrain(all).evict.map(({ uid }) => uid));
  const pods = all.filter((pod) => evicted.has(pod.metadata.uid));
  if (pods.length === 0) return [];
  const destinationsOf = createDestinationReader(client, membersIn, volumes);
  const tieOf = tiesBy(destinationsOf);
  const ask = await readBudgets(client, { isOnlyNode, membersIn, isTied: tieOf, asksEveryPod, evictable });
  const guards = pods.filter((pod) => productOf(pod).guardsVolumesOf);
  const verdicts = new Map<PodObject, Promise<BudgetVerdict>>();
  const counted = new Map<string, Replicas>();

  function followsOwner(pod: PodObject): boolean {
    const { kind, uid } = controllerOf(pod) ?? {};
    const isOwner = ({ metadata, spec }: PodObject): boolean =>
      metadata.uid === uid && spec.nodeName === pod.spec.nodeName;
    return kind === 'Pod' && pods.some(isOwner);
  }

  function verdictOf(pod: PodObject): Promise<BudgetVerdict> {
    const state = stateOf(pod, now);
    const mayLeave =
      state !== 'terminating' && ((state !== 'down' && !followsOwner(pod)) || productOf(pod).servesVolumes);
    return verdicts.getOrInsertComputed(pod, () => (mayLeave ? ask(pod) : Promise.resolve(NOT_ASKED)));
  }

  function tiesIn(group: Members): TieReader {
    const isKnown = unplaced?.includes(group.owner) || tied?.includes(group.owner) || group.kind === 'Pod';
    return async (pod) => isKnown || (await tieOf(pod));
  }

  async function replicasOf(group: Members, node: string): Promise<Replicas> {
    const key = `${node} ${group.owner}`;
    const replicas =
      counted.get(key) ?? (await readReplicas(client, group, { node, now, startedAt, isTied: tiesIn(group) }));
    counted.set(key, replicas);
    return replicas;
  }

  async function holdsDaemon(pod: PodObject): Promise<boolean> {
    for (const guard of guards.filter(({ spec }) => spec.nodeName === pod.spec.nodeName)) {
      const own = (await verdictOf(guard)).refusal?.isByBudget ? await readVolumes(client, pod) : [];
      if (own.some(({ driver }) => driver === undefined || driver === productOf(guard).guardsVolumesOf)) return true;
    }
    return false;
  }

  /** What would keep a new pod from starting. It costs several calls, so only pods that would be missed are checked. */
  async function comebackOf(pod: PodObject, group: Members): Promise<NoComeback | undefined> {
    const { uid } = pod.metadata;
    if (!comebacks.has(uid)) comebacks.set(uid, await whyPodCannotReturn(client, pod).catch(unchecked));
    return comebacks.get(uid) ?? failedTwin(pod, group.pods);
  }

  async function lossesOf(pod: PodObject, group: Members): Promise<Pick<PodAtStake, 'cannotReturn' | 'holdsDaemon'>> {
    const ready = group.pods.filter((each) => isReady(each, now));
    const isLast =
      ready.at(-1)?.metadata.uid === pod.metadata.uid && ready.every(({ metadata }) => evicted.has(metadata.uid));
    const found = isReplaced(group) && (isLast || holdsStorage(pod)) ? await comebackOf(pod, group) : undefined;
    const lost = isLast || found?.kind === 'claim' ? found : undefined;
    const cannotReturn =
      lost ?? (await earlierPodHolds(client, pod, group, { now, isDraining: unplaced !== undefined }));
    const isDown = stateOf(pod, now) === 'down';
    const { kind, refusal } = await verdictOf(pod);
    const mayStay = isDown || (kind ?? refusal ?? found ?? cannotReturn) !== undefined;
    const isHolding = mayStay && (await holdsDaemon(pod));
    return { cannotReturn, holdsDaemon: isHolding ? { loss: lossOf(isReplaced(group) || isDown, found) } : undefined };
  }

  async function stakeOf(pod: PodObject, group: Members | undefined): Promise<PodAtStake> {
    const { namespace = '', name } = pod.metadata;
    const { nodeName: node = '' } = pod.spec;
    const { kind, refusal, budgets } = await verdictOf(pod);
    const product = productOf(pod);
    const lastCopies = product.guardsVolumesOf && refusal ? await readLastCopies(client, namespace, node) : undefined;
    return {
      pod: `${namespace}/${name}`,
      node,
      owner: group?.owner ?? formerOwner(pod, await membersIn(namespace)),
      state: stateOf(pod, now),
      isTied: group !== undefined && (await tiesIn(group)(pod)),
      priority: pod.spec.priority,
      bypassesCordon: bypassesCordon(pod),
      followsOwner: followsOwner(pod),
      startMs: startMsOf(pod),
      ...stopOf(pod, now + clockAheadMs),
      ...(group && (await lossesOf(pod, group))),
      servesVolumes: product.servesVolumes === true,
      budget: lastCopies?.areKept ? 'impossible' : kind,
      refusal,
      budgets,
      lastCopies,
      replicas: group && isKeptRunning(group) ? await replicasOf(group, node) : undefined,
      product,
    };
  }

  const stakes: PodAtStake[] = [];
  const queue = [...Map.groupBy(pods, ({ metadata }) => metadata.namespace ?? '')];
  async function work(): Promise<void> {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      const workloads = await membersIn(next[0]);
      const groups = new Map(workloads.flatMap((each) => each.pods.map(({ metadata }) => [metadata.name, each])));
      for (const pod of next[1]) stakes.push(await stakeOf(pod, groups.get(pod.metadata.name)));
    }
  }
  await Promise.all(Array.from({ length: NAMESPACES_AT_ONCE }, work));
  stakes.sort((a, b) => (a.pod < b.pod ? -1 : 1));
  if (room) room.lacking ??= await podsWithoutRoom(client, pods, stakes, destinationsOf);
  const mayPreempt = new Set(Array.from(room?.lacking?.values() ?? [], ({ priority }) => priority)).size > 1;
  return stakes.map((each) => {
    const lack = room?.lacking?.get(each.pod);
    return lack ? { ...each, lacksRoom: true, fitsNowhere: lack.fitsNowhere, mayPreempt } : each;
  });
}

function lossOf(mayBeDeleted: boolean, found: NoComeback | undefined): string | undefined {
  if (!mayBeDeleted) return 'nothing keeps it running';
  return found?.kind === 'webhook' ? undefined : found?.text;
}

/** A webhook that hangs or fails is a finding about one pod, and must not hide the others. */
function unchecked(error: unknown): NoComeback {
  if (!isKubeError(error, 'timeout', 'server-error')) throw error;
  return { kind: 'webhook', text: `a new pod could not be tried: ${error.found}` };
}

/** A pod from the same template that cannot start shows what a dry run cannot, such as a withdrawn image. */
function failedTwin(pod: PodObject, members: readonly PodObject[]): NoComeback | undefined {
  const ownerOf = ({ metadata }: PodObject): string | undefined => metadata.ownerReferences?.[0]?.uid;
  const twin = members.find((each) => ownerOf(each) === ownerOf(pod) && cannotStart(each));
  return twin && { kind: 'missing', text: `its pod ${twin.metadata.name} ${troubleOf(twin)?.text}` };
}
