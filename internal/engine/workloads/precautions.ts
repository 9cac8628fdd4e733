import {
  type CoveringBudget,
  controllerOf,
  evictPod,
  isKubeError,
  listWorkloadPods,
  refusalText,
  restartWorkload,
  startsNewPodFirst,
  stopsAllPods,
  systemRoleOf,
  type WorkloadName,
  type WorkloadObject,
  wantedPods,
  withDryRun,
} from '../../../pkg/kube/index.ts';
import { tryWorkload } from '../../../pkg/kube/workloads/comeback.ts';
import type { Eviction } from '../../rotation/workloads/model.ts';
import { whyNoPlace } from './evictions.ts';
import { heldByStorage } from './reporters.ts';
import type { EvictionProgress, Subject } from './subject.ts';

/** The first of these budgets that allows no disruption, in one clause. */
export function heldByBudget(budgets: readonly CoveringBudget[]): string | undefined {
  const budget = budgets.find(({ exhausted }) => exhausted !== undefined);
  return budget && `PodDisruptionBudget ${budget.name}: ${budget.exhausted}`;
}

/**
 * The budgets that a rollout must respect. One that starts each new pod first disrupts nothing, so a budget that asks for
 * every pod holds neither a single replica nor a system workload. An operator's budget may mean more, and always counts.
 */
export function budgetsOfRollout(
  { kind }: WorkloadName,
  object: WorkloadObject,
  budgets: readonly CoveringBudget[],
): readonly CoveringBudget[] {
  const labels = object.spec.template.metadata?.labels ?? {};
  const isSystem = systemRoleOf({ metadata: { ...object.metadata, labels }, spec: {} }) !== undefined;
  const surges =
    kind === 'Deployment' && startsNewPodFirst(kind, object) && (isSystem || wantedPods(kind, object) === 1);
  return surges && controllerOf(object) === undefined ? budgets.filter(({ strict }) => strict !== 'plain') : budgets;
}

/** Checks the rollout or eviction that is next for a workload, and returns what prevents it or what it costs. */
export async function checkStep(
  subject: Subject,
  evict: Eviction | undefined,
  covering: readonly CoveringBudget[],
): Promise<EvictionProgress> {
  const { client, name, object } = subject;
  const budgets = evict ? covering : budgetsOfRollout(name, object, covering);
  const heldBy = heldByBudget(budgets);
  // A budget counts only ready pods, so no wait lets the leader go if its standbys never are.
  const strict = budgets.find((each) => each.strict)?.strict ?? (evict?.hasStandbys ? 'plain' : undefined);
  if (heldBy !== undefined && strict === undefined) return { heldBy };
  const storage = await heldByStorage(subject, evict);
  if (storage !== undefined) return storage;
  const found = await tryWorkload(client, name, object);
  const isQuotaFull = found === 'quota-full';
  if (found !== undefined && !isQuotaFull) return refused(found.text, found.kind === 'webhook');
  if (heldBy !== undefined)
    return {
      heldBy,
      obstacle: heldBy,
      procedure: evict?.inPlace ? 'not-stopped' : strict === 'operated' || controllerOf(object) ? 'operator' : 'budget',
    };
  return (
    (await tryStep(subject, evict)) ?? { ...(await outageOf(subject, evict)), ...(isQuotaFull && { isQuotaFull }) }
  );
}

/** A webhook that is down may come back, so it only holds the restart. Any other cause is for the owner to fix. */
function refused(text: string, mayPass: boolean): EvictionProgress {
  return mayPass ? { heldBy: text, stalled: 'before' } : { heldBy: text, obstacle: text, procedure: 'fix-first' };
}

/** Takes the step in a dry run, so that a policy that denies it holds this workload and no other. */
async function tryStep(
  { client, name, now }: Subject,
  evict: Eviction | undefined,
): Promise<EvictionProgress | undefined> {
  try {
    if (evict === undefined) {
      await restartWorkload(withDryRun(client), name, now);
      return undefined;
    }
    const result = await evictPod(withDryRun(client), { name: evict.name, uid: evict.uid, namespace: name.namespace });
    return result.kind === 'held' ? { heldBy: `its pod ${evict.name} cannot be evicted: ${result.why}` } : undefined;
  } catch (error) {
    if (!isKubeError(error, 'forbidden', 'invalid', 'webhook')) throw error;
    const held = refused(`its restart is refused: ${refusalText(error)}`, error.kind === 'webhook');
    return evict?.inPlace && held.obstacle ? { ...held, procedure: 'not-stopped' } : held;
  }
}

/** Whether the step stops the workload's last ready pod. */
async function outageOf(subject: Subject, evict: Eviction | undefined): Promise<EvictionProgress> {
  const { client, name, object } = subject;
  const isLoneDaemon = name.kind === 'DaemonSet' && wantedPods(name.kind, object) === 1;
  if (evict === undefined && !isLoneDaemon && !stopsAllPods(name.kind, object)) return {};
  const ready = (await listWorkloadPods(client, name, object)).filter(({ isReady }) => isReady);
  const isLast = ready.length > 0 && ready.every(({ uid }) => evict === undefined || uid === evict.uid);
  // A node's networking restarts in the same way on one node as on many.
  if (!isLast || (isLoneDaemon && ready[0]?.system !== undefined)) return {};
  const heldBy = evict?.inPlace ? undefined : await whyNoPlace(subject, ready);
  return heldBy === undefined ? { goesDown: true } : { heldBy, stalled: 'before' };
}
