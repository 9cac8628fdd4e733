import type { Remedies, Remedy } from '../../../api/v1alpha1/index.ts';
import { splitOwner } from '../../../pkg/kube/workloads/owner-name.ts';
import type { Context } from '../context.ts';
import { someNames } from '../names.ts';
import type { Shortage, StaleWorkload } from '../workloads/model.ts';
import { shownName } from '../workloads/names.ts';
import { skipAnnotation, skipCommand } from '../workloads/skip.ts';
import { awaitedStepOf, type Step, stepClause, stepOf } from '../workloads/steps.ts';
import { fix, resumeWith } from './remedy.ts';

const MAX_STEPS = 5;

/** The ways past workloads that Ichor cannot restart: each one's own step, or skipping those at fault. */
export function forHeldWorkloads(context: Context, held: readonly StaleWorkload[]): Remedies {
  const steps = held.flatMap((each) => ownStep(each) ?? []).slice(0, MAX_STEPS);
  const others = steps.length < held.length ? ['Fix the cause that the message names, and Ichor continues.'] : [];
  // A workload that only waits for another gets its turn once that one is skipped.
  const names = [...new Set(held.map(({ owner, waitsFor }) => waitsFor ?? owner))];
  const cost = held.some(({ system }) => system === 'network') ? ' Networking may fail until you do.' : '';
  return [fix([...others, ...steps].join(' ')), withoutWorkloads(context, names, cost)];
}

/** The ways to release the workloads that hold the switch. The annotation comes first, because drains ignore it. */
export function forAwaitedWorkloads(context: Context, awaited: readonly StaleWorkload[]): Remedies {
  const annotation = skipAnnotation(context.observation.operation);
  const steps = ownSteps(awaited, (each) => awaitedStepOf(each, annotation));
  const more = awaited.length > MAX_STEPS ? ['ichor cluster status has the steps for the others.'] : [];
  const skips = awaited.slice(0, MAX_STEPS).flatMap((each) => skipCommand(each, annotation) ?? []);
  return [
    fix([...steps, ...more].join(' ')),
    fix(
      `To continue without a restart, which may cut the workload off from the API, put the annotation ${annotation} on its pods, or on their Deployment, StatefulSet or DaemonSet. That counts only for this rotation${skips.length > 0 ? `:\n${skips.join('\n')}` : '.'}`,
    ),
    withoutWorkloads(
      context,
      awaited.map(({ owner }) => owner),
      ' A drain may then take it down.',
    ),
  ];
}

/** The step for each of the first few of these workloads, as a sentence. */
export function ownSteps(workloads: readonly StaleWorkload[], step: (each: StaleWorkload) => Step = stepOf): string[] {
  return workloads.slice(0, MAX_STEPS).map((each) => `For ${shownName(each.owner)}, ${stepClause(step(each))}.`);
}

function withoutWorkloads(context: Context, names: readonly string[], cost: string): Remedy {
  return resumeWith(
    context,
    `Continue without ${someNames(names.map(shownName))}, which you must restart later.${cost}`,
    {
      flags: ['--skip-workload', names.join()],
      field: 'spec.skipWorkloads',
      value: [...(context.observation.operation.spec.skipWorkloads ?? []), ...names],
    },
  );
}

function ownStep(workload: StaleWorkload): string | undefined {
  const { owner, obstacle, procedure, shortage } = workload;
  if (shortage !== undefined) return `For ${shownName(owner)}, ${makingRoom(splitOwner(owner).namespace, shortage)}.`;
  const hasStep = obstacle !== undefined && procedure !== undefined && procedure !== 'fix-first';
  return hasStep ? `For ${shownName(owner)}, ${stepClause(stepOf(workload))}.` : undefined;
}

function makingRoom(namespace: string, { of, ready, oldPod }: Shortage): string {
  const free = `${of === 'quota' ? "free or raise its namespace's quota" : 'free some room on a node'}, and Ichor continues`;
  if (oldPod === undefined) return free;
  const cost = ready === 1 ? 'takes the workload down' : `leaves ${ready - 1} of its ${ready} pods ready`;
  return `${free}. Or delete the old pod (kubectl -n ${namespace} delete pod ${oldPod}), which ${cost} until a new pod has started`;
}
