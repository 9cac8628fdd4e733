import { type RestartPolicy, restartPolicyOf, type Target } from '../../../api/v1alpha1/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import {
  type CoveringBudget,
  createPlacement,
  groupPodOwners,
  type KubeClient,
  type PodGroup,
  scanWorkloads,
  whyNotRestartable,
} from '../../../pkg/kube/index.ts';
import { rolloutBatches, startsNewPodFirst } from '../../../pkg/kube/workloads/placement.ts';
import { createLimiter } from '../../engine/reach/limit.ts';
import { firstRestartStep } from '../../engine/workloads/evictions.ts';
import { inPlaceStep } from '../../engine/workloads/in-place.ts';
import { ownerText, parseOwner } from '../../engine/workloads/owner.ts';
import { checkStep } from '../../engine/workloads/precautions.ts';
import type { Subject } from '../../engine/workloads/subject.ts';
import { Survey, surveyOf } from '../../engine/workloads/survey.ts';
import { someNames } from '../../rotation/names.ts';
import { type Note, notes } from '../../rotation/notes.ts';
import type { Observation } from '../../rotation/observation.ts';
import { reporterWarning } from '../../rotation/reboot/reporters.ts';
import { isRestartedBy } from '../../rotation/workloads/model.ts';
import { type PlannedWorkload, restartNotes } from '../../rotation/workloads/plan.ts';
import { isUnaffected, mayErase, restartsInPlace, verdictOf } from '../../rotation/workloads/verdict.ts';
import type { ClusterView } from '../cluster-view.ts';

const CHECKS_AT_ONCE = 8;

/**
 * Adds the facts for each workload's verdict, and says what the plan makes of them. `groups` are pods that the plan has
 * listed already, and `rebooted` the nodes that may reboot.
 */
export async function planWorkloads(
  view: Pick<ClusterView, 'session' | 'controlPlanes'>,
  { operation, now, machines }: Pick<Observation, 'operation' | 'now' | 'machines'>,
  targets: readonly Target[],
  stale: readonly PlannedWorkload[],
  groups: readonly PodGroup[] = [],
  rebooted: readonly string[] = [],
): Promise<{ workloads: readonly PlannedWorkload[]; notes: Note[] }> {
  const { spec } = operation;
  const changesRootCa = targets.includes('kubernetes');
  const withCa = targets.includes('service-account') ? 'both' : 'ca';
  const change = changesRootCa ? withCa : 'key';
  const survey = surveyOf(view.session);
  // For a new key alone, the survey reads the roles only under `Needed`. A leak response does not wait for them.
  const asksRoles = change === 'key' && !spec.rotation?.compromised;
  const asNeeded = { ...operation, spec: { ...spec, restartWorkloads: 'Needed' as const } };
  const surveyed = asksRoles ? asNeeded : operation;
  try {
    const planes = await view.controlPlanes();
    const workloads = await view.session.anyKube(planes, async (client) => {
      const listed = groups.length === stale.length ? groups : await groupPodOwners(client, {}, () => true);
      const owners = new Set(stale.map(({ owner }) => owner));
      const all = listed.filter((group) => owners.has(ownerText(group)));
      const factsOf = await survey.read(client, { operation: surveyed, now, planes, change, machines }, all);
      // A survey without a session skips the logs. The roles alone decide no verdict, but bound what `Needed` saves.
      const sparingOf =
        spec.rotation?.compromised && restartPolicyOf(spec) === 'Rolling'
          ? await new Survey().read(client, { operation: asNeeded, now, change }, all).catch(() => factsOf)
          : factsOf;
      const facts = new Map(
        all.map((group) => [
          ownerText(group),
          { ...factsOf(group), startMs: meanStartMs(group), mayBeSpared: isUnaffected(sparingOf(group)) },
        ]),
      );
      const known = stale.map((each) => ({ ...each, ...facts.get(each.owner) }));
      return inspect(client, restartPolicyOf(spec), known, {
        now,
        operation,
        leavesUnready: !changesRootCa,
        ownPod: survey.ownPod,
      });
    });
    const unread =
      survey.unreadLogs.length > 0 &&
      `A workload that calls the API without a role may be missed: the audit log of ${someNames(survey.unreadLogs)} is filtered or could not be read.`;
    return {
      workloads,
      notes: [
        ...notes('risk', rebooted.length > 0 && reporterWarning(operation, workloads)),
        ...restartNotes(spec, changesRootCa, workloads, rebooted),
        ...notes('check', unread),
      ],
    };
  } catch (error) {
    return {
      workloads: stale,
      notes: notes('check', `Cannot check whether workloads can be restarted: ${messageOf(error)}`),
    };
  }
}

function meanStartMs({ traits }: PodGroup): number {
  return traits.reduce((sum, { startMs = 0 }) => sum + startMs / traits.length, 0);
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
  policy: RestartPolicy,
  workloads: readonly PlannedWorkload[],
  now: number,
): Promise<RestartDryRunResult[]> {
  const selected = workloads.filter(
    (each) => isRestartedBy(policy, each) || verdictOf({ restartWorkloads: policy }, each).isAwaited,
  );
  return (await inspect(client, policy, selected, { now })).map(({ owner, obstacle, heldBy = obstacle }) => ({
    change: 'restart-workload',
    object: owner,
    found: heldBy === undefined ? [] : [heldBy],
  }));
}

/** For each workload that the policy selects, adds how it would be restarted and what would prevent or undo that. */
async function inspect(
  client: KubeClient,
  policy: RestartPolicy,
  workloads: readonly PlannedWorkload[],
  { now, operation, leavesUnready, ownPod }: Pick<Subject, 'now' | 'operation' | 'leavesUnready' | 'ownPod'>,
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
    operationNow: now,
    operation,
    leavesUnready,
    ownPod,
    changedAt: Number.POSITIVE_INFINITY,
  };
  const spec = operation?.spec ?? { restartWorkloads: policy };
  const kept = new Map(workloads.filter((each) => restartsInPlace(spec, each)).map((each) => [each.owner, each]));
  const inTurn = createLimiter(CHECKS_AT_ONCE);
  const checks = found.map(({ owner, name, object, budgets }) =>
    inTurn(async () => {
      const [subject, holder] = [{ ...shared, name, object }, kept.get(owner)];
      const first = await findingsOf(subject, budgets, holder !== undefined);
      const isDataErased = holder !== undefined && mayErase(first, holder);
      return [owner, isDataErased ? { ...(await findingsOf(subject, budgets, false)), isDataErased } : first] as const;
    }),
  );
  const byOwner = new Map(await Promise.all(checks));
  return workloads.map((each) => ({ ...each, ...byOwner.get(each.owner) }));
}

async function findingsOf(
  subject: Subject,
  budgets: readonly CoveringBudget[],
  isInPlace: boolean,
): Promise<Partial<PlannedWorkload>> {
  const obstacle = whyNotRestartable(subject.object);
  if (obstacle !== undefined) return { obstacle };
  const step = isInPlace
    ? await inPlaceStep(subject, { change: 'ca', isStale: () => true })
    : await firstRestartStep(subject);
  if (step === 'replaced') return {};
  const { heldBy, restart, evict } = step;
  if (heldBy !== undefined) return step.obstacle === undefined ? { heldBy } : step;
  if (restart !== undefined) return { heldBy: `its last rollout is unfinished: ${restart.message}` };
  const checked = await checkStep(subject, evict, budgets);
  if (checked.heldBy !== undefined || isInPlace) return checked;
  if (!evict?.why) {
    const { name, object, placement } = subject;
    const lacksRoom =
      startsNewPodFirst(name.kind, object) && (checked.isQuotaFull || (await placement.lacksRoom(name, object)));
    return { ...checked, batches: rolloutBatches(name.kind, object), ...(lacksRoom && { lacksRoom }) };
  }
  // The first eviction may be that of a Pending pod, but the only ready one has its turn too.
  const hasOneReady = subject.object.status?.availableReplicas === 1;
  return { ...checked, ...(hasOneReady && { goesDown: true }), evictedBecause: evict.why };
}
