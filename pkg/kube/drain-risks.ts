import { type KubeClient, pathOf } from './client.ts';
import { planDrain } from './drain-plan.ts';
import { listAll } from './lists.ts';
import type { DisruptionBudgetObject, PodObject } from './objects.ts';
import { isFinished, podsOnNode } from './pods.ts';
import { selects } from './selectors.ts';

/** What draining some nodes would destroy or wait for indefinitely. Each entry is `namespace/name`. */
export interface DrainRisks {
  /** Pods without a controller: nothing recreates them. */
  readonly barePods: readonly string[];
  readonly emptyDirPods: readonly string[];
  /** PodDisruptionBudgets that would block the drain even if all their pods were healthy. */
  readonly impossibleBudgets: readonly string[];
}

/** Reads the risks of draining `nodes` one at a time. With `isOnlyNode`, an evicted pod cannot start elsewhere. */
export async function readDrainRisks(
  client: KubeClient,
  nodes: readonly string[],
  { isOnlyNode }: { readonly isOnlyNode: boolean },
): Promise<DrainRisks> {
  const pods = (await Promise.all(nodes.map((node) => podsOnNode(client, node))))
    .flat()
    .filter((pod) => !isFinished(pod));
  const evict = planDrain(pods).evict.filter(({ leaving }) => !leaving);
  const evicted = pods.filter(({ metadata }) => evict.some(({ uid }) => uid === metadata.uid));
  const { items: budgets } = await listAll<DisruptionBudgetObject>(client, {
    path: pathOf('apis', 'policy', 'v1', 'poddisruptionbudgets'),
    doing: 'list the PodDisruptionBudgets',
  });
  const impossible = evicted.flatMap((pod) => {
    const covering = budgets.filter((budget) => covers(budget, pod));
    // The eviction API refuses a pod that has more than one budget.
    return covering.length > 1 ? covering : covering.filter((budget) => isImpossible(budget, isOnlyNode));
  });
  return {
    barePods: evict.filter(({ unmanaged }) => unmanaged).map(nameOf),
    emptyDirPods: evict.filter(({ losesData }) => losesData).map(nameOf),
    impossibleBudgets: [...new Set(impossible)].map(({ metadata }) => nameOf(metadata)),
  };
}

function covers({ metadata, spec }: DisruptionBudgetObject, pod: PodObject): boolean {
  return metadata.namespace === pod.metadata.namespace && selects(spec.selector, pod.metadata.labels ?? {});
}

function isImpossible({ status }: DisruptionBudgetObject, isOnlyNode: boolean): boolean {
  if (status === undefined || status.desiredHealthy === 0) return false;
  return isOnlyNode || status.desiredHealthy >= (status.expectedPods ?? Number.POSITIVE_INFINITY);
}

function nameOf({ namespace, name }: { readonly namespace?: string; readonly name: string }): string {
  return `${namespace}/${name}`;
}
