import type { DisruptionBudgetObject, PodObject } from '../objects.ts';
import { selects } from '../selectors.ts';
import { type KubeClient, pathOf } from '../transport/client.ts';
import { withDryRun } from '../transport/dry-run.ts';
import { isKubeError } from '../transport/errors.ts';
import { listAll } from '../transport/lists.ts';
import { evictPod } from '../workloads/evict.ts';
import { createMemberReader, type MemberReader } from '../workloads/members.ts';
import { isServing } from '../workloads/pod-trouble.ts';
import { controllerOf, isFinished, scanPods } from '../workloads/pods.ts';
import { isCustomOwner, productOf } from '../workloads/signs.ts';
import { bypassesCordon } from './drain-plan.ts';
import { createTieReader, type TieReader } from './ties.ts';

/**
 * Why a budget would keep a pod on its node.
 * - `impossible`: even if every pod were healthy.
 * - `exhausted`: until an unready pod recovers.
 * - `operated`: until an operator lifts it, which it may do after the cordon.
 */
export type BudgetKind = 'operated' | 'impossible' | 'exhausted';

/** Why the API server refused an eviction in a dry run. */
export interface Refusal {
  /** Otherwise admission refused it, as an operator's webhook does until a real request has made it move the pod. */
  readonly isByBudget: boolean;
  /** Worded to follow "held by". */
  readonly text: string;
}

/** Whether a pod may leave, now and during a drain. */
export interface BudgetVerdict {
  readonly kind: BudgetKind | undefined;
  readonly refusal?: Refusal | undefined;
  /** The budgets that cover it, each with its `namespace/name`. */
  readonly budgets: readonly { readonly name: string }[];
}

/** Options for `readBudgets`. */
export interface BudgetOptions {
  /** An evicted pod cannot start elsewhere. */
  readonly isOnlyNode?: boolean;
  readonly membersIn?: MemberReader;
  readonly isTied?: TieReader;
  /** Also asks about pods without a budget, whose eviction a webhook may refuse. */
  readonly asksEveryPod?: boolean | undefined;
  /** The UIDs of such pods that were allowed to leave, and are not asked about again. */
  readonly evictable?: Set<string> | undefined;
}

/** Lists the PodDisruptionBudgets, and returns a function that asks the API server whether a pod may leave. */
export async function readBudgets(
  client: KubeClient,
  {
    isOnlyNode = false,
    membersIn = createMemberReader(client),
    isTied = createTieReader(client, membersIn),
    asksEveryPod = false,
    evictable,
  }: BudgetOptions = {},
): Promise<(pod: PodObject) => Promise<BudgetVerdict>> {
  const path = pathOf('apis', 'policy', 'v1', 'poddisruptionbudgets');
  const { items } = await listAll<DisruptionBudgetObject>(client, { path, doing: 'list the PodDisruptionBudgets' });
  const leftovers = new Map<string, Promise<readonly PodObject[]>>();
  const tiedAmong = async (pods: readonly PodObject[]): Promise<number> =>
    (await Promise.all(pods.map(isTied))).filter(Boolean).length;

  /** The most of a node's pods that its drain has down together. Those that come back despite the cordon take turns. */
  async function countDownAtOnce(here: readonly PodObject[]): Promise<number> {
    const { returning = [], others = [] } = Object.groupBy(here, (pod) =>
      bypassesCordon(pod) && controllerOf(pod) ? 'returning' : 'others',
    );
    const countTied = async (pods: readonly PodObject[]): Promise<number> =>
      isOnlyNode ? pods.length : tiedAmong(pods);
    return Math.max(1, (await countTied(others)) + Math.min(1, await countTied(returning)));
  }

  /** With a number as `minAvailable`, Kubernetes expects every pod that the budget selects, finished ones too. */
  async function countLeftovers(budget: DisruptionBudgetObject): Promise<number> {
    if (typeof budget.spec.minAvailable !== 'number') return 0;
    const { namespace = '' } = budget.metadata;
    const pods =
      leftovers.get(namespace) ?? scanPods(client, { namespace }, (pod) => (isFinished(pod) ? pod : undefined));
    leftovers.set(namespace, pods);
    return (await pods).filter((pod) => covers(budget, pod)).length;
  }

  /** Adds what a dry run cannot tell: whether a refusal can pass, and whether several tied pods can all leave. */
  async function kindOf(budget: DisruptionBudgetObject, pod: PodObject, isRefused: boolean) {
    const { desiredHealthy = 0, expectedPods = 0 } = budget.status ?? {};
    const pods = (await membersIn(pod.metadata.namespace ?? '')).flatMap((each) => each.pods);
    const healthy = pods.filter((each) => covers(budget, each) && isServing(each));
    const here = healthy.filter((each) => sharesNode(each, pod));
    const downAtOnce = await countDownAtOnce(here);
    if (!isRefused && (downAtOnce === 1 || healthy.length - downAtOnce >= desiredHealthy)) return undefined;
    // Kubernetes allows nothing while it cannot count the pods, as for `maxUnavailable` on an owner without a scale.
    if (expectedPods === 0) return 'exhausted';
    return expectedPods - downAtOnce - desiredHealthy < (await countLeftovers(budget)) ? 'impossible' : 'exhausted';
  }

  /** A switchover waits until every standby is ready on another node. */
  async function switchoverOf(primary: PodObject): Promise<BudgetKind> {
    const { namespace = '', uid } = primary.metadata;
    const { pods = [] } =
      (await membersIn(namespace)).find((each) => each.pods.some(({ metadata }) => metadata.uid === uid)) ?? {};
    const beside = pods.filter((each) => each.metadata.uid !== uid && sharesNode(each, primary));
    if (pods.length < 2 || (await tiedAmong(beside)) > 0) return 'impossible';
    return pods.every(isServing) ? 'operated' : 'exhausted';
  }

  return async (pod) => {
    const covering = items.filter((budget) => covers(budget, pod));
    const budgets = covering.map(({ metadata }) => ({ name: `${metadata.namespace}/${metadata.name}` }));
    const isAsked = covering.length > 0 || (asksEveryPod && !evictable?.has(pod.metadata.uid));
    const refusal = isAsked ? await askToEvict(client, pod, covering) : undefined;
    if (isAsked && refusal === undefined) evictable?.add(pod.metadata.uid);
    if (covering[0] === undefined) return { kind: undefined, refusal, budgets };
    const isRefused = refusal?.isByBudget === true;
    const kind = covering.length > 1 && isRefused ? 'impossible' : await kindOf(covering[0], pod, isRefused);
    if (kind === 'exhausted' || !covering.some((budget) => isOperated(budget, pod))) return { kind, refusal, budgets };
    return { kind: kind && productOf(pod).needsStandby ? await switchoverOf(pod) : 'operated', refusal, budgets };
  };
}

async function askToEvict(
  client: KubeClient,
  { metadata: { namespace = '', name, uid } }: PodObject,
  covering: readonly DisruptionBudgetObject[],
): Promise<Refusal | undefined> {
  try {
    const result = await evictPod(withDryRun(client), { namespace, name, uid });
    if (result.kind !== 'held') return undefined;
    // The server names the budget, unless there are several. Any other 429 is from a webhook, or throttling.
    const isByBudget = result.budget !== undefined || covering.length > 1;
    const names = covering.map(({ metadata }) => metadata.name).join(' and ');
    return { isByBudget, text: isByBudget ? `PodDisruptionBudget ${names || result.budget}` : refusalText(result.why) };
  } catch (error) {
    if (!isKubeError(error, 'forbidden', 'invalid', 'webhook', 'server-error', 'timeout')) throw error;
    return { isByBudget: false, text: refusalText(error.found) };
  }
}

/** Quotes the server's answer to an eviction, worded to follow "held by". */
export function refusalText(answer: string): string {
  return `the API server (${answer})`;
}

/** Whether an operator manages the budget: it owns the budget, or the one pod that the budget protects. */
function isOperated({ metadata, status }: DisruptionBudgetObject, pod: PodObject): boolean {
  const { hasOperatedBudget, servesVolumes } = productOf(pod);
  const owners = [
    ...(metadata.ownerReferences ?? []),
    (status?.expectedPods ?? 0) <= 1 ? controllerOf(pod) : undefined,
  ];
  return hasOperatedBudget ?? servesVolumes ?? owners.some(isCustomOwner);
}

function covers({ metadata, spec }: DisruptionBudgetObject, pod: PodObject): boolean {
  return metadata.namespace === pod.metadata.namespace && selects(spec.selector, pod.metadata.labels ?? {});
}

function sharesNode(one: PodObject, other: PodObject): boolean {
  return one.spec.nodeName === other.spec.nodeName;
}
