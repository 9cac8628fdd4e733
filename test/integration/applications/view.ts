import type { DisruptionBudgetObject, PodObject } from '../../../pkg/kube/index.ts';
import { type Api, BUDGETS, PODS } from './apis.ts';

export const isReady = ({ status }: PodObject): boolean =>
  status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true;

export const isTerminating = ({ metadata }: PodObject): boolean => metadata.deletionTimestamp !== undefined;

function podText(pod: PodObject): string {
  const { metadata, spec, status } = pod;
  const place = spec.nodeName ?? status?.conditions?.find(({ type }) => type === 'PodScheduled')?.reason;
  return [
    place,
    spec.nodeName === undefined && status?.nominatedNodeName && `nominated for ${status.nominatedNodeName}`,
    status?.conditions?.some(({ reason }) => reason === 'PreemptionByScheduler') && 'preempted',
    status?.phase,
    isReady(pod) && 'ready',
    isTerminating(pod) && `terminating within ${metadata.deletionGracePeriodSeconds} s`,
  ]
    .filter(Boolean)
    .join(', ');
}

function budgetText({ metadata, status }: DisruptionBudgetObject): string {
  const { currentHealthy, desiredHealthy, expectedPods, disruptionsAllowed } = status ?? {};
  return `budget ${metadata.name}: ${currentHealthy} healthy of ${expectedPods}, needs ${desiredHealthy}, allows ${disruptionsAllowed}`;
}

/** What the two clusters must agree on: each pod with the answer to its dry-run eviction, and each budget's status. */
export async function viewOf(api: Api, nameOf = (pod: PodObject) => pod.metadata.name): Promise<string[]> {
  const [pods, budgets] = await Promise.all([api.list<PodObject>(PODS), api.list<DisruptionBudgetObject>(BUDGETS)]);
  const lines = pods.map(
    async (pod) => `pod ${nameOf(pod)}: ${podText(pod)}; dry run ${await api.evict(pod.metadata.name, true)}`,
  );
  return [...(await Promise.all(lines)), ...budgets.map(budgetText)].sort();
}
