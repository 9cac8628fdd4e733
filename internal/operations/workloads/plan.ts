import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import {
  type CoveringBudget,
  controllerOf,
  createPlacement,
  isKubeError,
  type KubeClient,
  restartWorkload,
  scanWorkloads,
  stopsAllPods,
  whyNotRestartable,
  withDryRun,
} from '../../../pkg/kube/index.ts';
import { messageOf } from '../../engine/unknown.ts';
import { firstRestartStep, type Subject } from '../../engine/workloads/evictions.ts';
import { ownerText, parseOwner } from '../../engine/workloads/owner.ts';
import { heldByBudget } from '../../engine/workloads/rollouts.ts';
import { type Note, notes } from '../../rotation/notes.ts';
import { isRestartedBy } from '../../rotation/workloads/model.ts';
import { type PlannedWorkload, restartNotes } from '../../rotation/workloads/plan.ts';
import type { ClusterView } from '../cluster-view.ts';

type Policy = OperationSpec['restartWorkloads'];

/** What a plan says about the restarts of these workloads. */
export async function workloadNotes(
  view: Pick<ClusterView, 'session' | 'controlPlanes'>,
  spec: OperationSpec,
  changesRootCa: boolean,
  workloads: readonly PlannedWorkload[],
  now: number,
): Promise<Note[]> {
  try {
    const inspected = await view.session.anyKube(await view.controlPlanes(), (client) =>
      inspect(client, spec.restartWorkloads, workloads, { now, leavesUnready: !changesRootCa }),
    );
    return restartNotes(spec, changesRootCa, inspected);
  } catch (error) {
    return notes('check', `Cannot check whether workloads can be restarted: ${messageOf(error)}`);
  }
}

/** The result of a dry run for one workload. */
export interface RestartDryRunResult {
  readonly change: 'restart-workload';
  readonly object: string;
  /** What would prevent its restart. */
  readonly found: readonly string[];
}

/** Checks each workload that the policy selects, and has the API server and its webhooks validate the restart. */
export async function dryRunRestarts(
  client: KubeClient,
  policy: Policy,
  workloads: readonly PlannedWorkload[],
  now: number,
): Promise<RestartDryRunResult[]> {
  const results: RestartDryRunResult[] = [];
  const selected = workloads.filter((each) => isRestartedBy(policy, each));
  for (const { owner, heldBy } of await inspect(client, policy, selected, { now })) {
    const found = [heldBy, await refusalOf(client, owner, now)].filter((each) => each !== undefined);
    results.push({ change: 'restart-workload', object: owner, found });
  }
  return results;
}

async function refusalOf(client: KubeClient, owner: string, now: number): Promise<string | undefined> {
  try {
    await restartWorkload(withDryRun(client), parseOwner(owner), now);
    return undefined;
  } catch (error) {
    if (!isKubeError(error, 'forbidden', 'invalid', 'webhook', 'not-found', 'conflict')) throw error;
    return error.message;
  }
}

/** For each workload that the policy selects, adds how it would be restarted and what would prevent or undo that. */
async function inspect(
  client: KubeClient,
  policy: Policy,
  workloads: readonly PlannedWorkload[],
  { now, leavesUnready }: Pick<Subject, 'now' | 'leavesUnready'>,
): Promise<readonly PlannedWorkload[]> {
  const selected = new Set(workloads.filter((each) => isRestartedBy(policy, each)).map(({ owner }) => owner));
  if (selected.size === 0) return workloads;
  const kinds = new Set([...selected].map((owner) => parseOwner(owner).kind));
  const found = await scanWorkloads(client, kinds, (name, object, budgets) => {
    const owner = ownerText({ ...name, owner: name.kind });
    return selected.has(owner) ? { owner, name, object, budgets } : undefined;
  });
  const shared = {
    client,
    placement: createPlacement(client),
    now,
    leavesUnready,
    changedAt: Number.POSITIVE_INFINITY,
  };
  const byOwner = new Map<string, Findings>();
  for (const { owner, name, object, budgets } of found)
    byOwner.set(owner, await findingsOf({ ...shared, name, object }, budgets));
  return workloads.map((each) => ({ ...each, ...byOwner.get(each.owner) }));
}

type Findings = Pick<PlannedWorkload, 'heldBy' | 'managedBy' | 'evictedBecause' | 'goesDown'>;

async function findingsOf(subject: Subject, budgets: readonly CoveringBudget[]): Promise<Findings> {
  const { name, object } = subject;
  const refusal = whyNotRestartable(object);
  const {
    heldBy: cause,
    restart,
    evict,
  } = refusal === undefined ? await firstRestartStep(subject) : { heldBy: refusal };
  const heldBy = cause ?? (restart ? `its last rollout is unfinished: ${restart.message}` : heldByBudget(budgets));
  const manager = controllerOf(object);
  const managed = manager && { managedBy: `${manager.kind}/${manager.name}` };
  if (heldBy !== undefined) return { heldBy, ...managed };
  const goesDown = evict ? object.status?.availableReplicas === 1 : stopsAllPods(name.kind, object);
  return { ...managed, goesDown, ...(evict?.why && { evictedBecause: evict.why }) };
}
