import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import {
  controllerOf,
  isKubeError,
  type KubeClient,
  restartWorkload,
  rolloutState,
  scanWorkloads,
  whyNotRestartable,
  withDryRun,
} from '../../../pkg/kube/index.ts';
import { messageOf } from '../../engine/unknown.ts';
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
): Promise<Note[]> {
  try {
    const inspected = await view.session.anyKube(await view.controlPlanes(), (client) =>
      inspect(client, spec.restartWorkloads, workloads),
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
  for (const { owner, heldBy } of await inspect(client, policy, selected)) {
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

/** Adds what would prevent or undo a restart to the workloads that the policy selects. */
async function inspect(
  client: KubeClient,
  policy: Policy,
  workloads: readonly PlannedWorkload[],
): Promise<readonly PlannedWorkload[]> {
  const selected = new Set(workloads.filter((each) => isRestartedBy(policy, each)).map(({ owner }) => owner));
  if (selected.size === 0) return workloads;
  const kinds = new Set([...selected].map((owner) => parseOwner(owner).kind));
  const findings = await scanWorkloads(client, kinds, (name, object, budgets) => {
    const owner = ownerText({ ...name, owner: name.kind });
    if (!selected.has(owner)) return undefined;
    const rollout = rolloutState(name.kind, object);
    const heldBy =
      whyNotRestartable(object) ??
      (rollout.done ? heldByBudget(budgets) : `its last rollout is unfinished: ${rollout.message}`);
    const manager = controllerOf(object);
    return [
      owner,
      { ...(heldBy && { heldBy }), ...(manager && { managedBy: `${manager.kind}/${manager.name}` }) },
    ] as const;
  });
  const byOwner = new Map(findings);
  return workloads.map((each) => ({ ...each, ...byOwner.get(each.owner) }));
}
