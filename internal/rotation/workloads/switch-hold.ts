import {
  isAtLeast,
  MAX_NAMED_WORKLOADS,
  type OperationSpec,
  restartPolicyOf,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import { type Note, notes } from '../notes.ts';
import { type LeftWorkloads, leftWorkloads, whyLeft } from './left.ts';
import type { StaleWorkload } from './model.ts';
import { isSkippedBy, workloadNames } from './names.ts';
import type { PlannedWorkload } from './plan.ts';
import { isUrgent } from './restart.ts';
import { mayBeAwaited, verdictOf } from './verdict.ts';

// A workload that reads ca.crt once loses the API when the new CA starts to issue. While pods get both CAs, a restart
// prevents that, so the switch waits for the restarts that Ichor has left to the owner.

/** Whether this operation waits for such restarts, given that it uses the root CA bundle. A leak cannot wait. */
function waitsForOwners(operation: TalosOperation): boolean {
  return restartPolicyOf(operation.spec) === 'Needed' && !isUrgent(operation);
}

function needsOwner(spec: OperationSpec, workload: StaleWorkload): boolean {
  return (
    workload.pods > 0 && !workload.isSilent && mayBeAwaited(spec, workload) && whyLeft(spec, workload) !== undefined
  );
}

/** The workloads that keep a new Kubernetes CA from issuing until their owner restarts or skips them. */
export function holdingSwitch(operation: TalosOperation, stale: readonly StaleWorkload[]): StaleWorkload[] {
  const { spec, status } = operation;
  const hasBundle = spec.rootCaBundle !== 'Skip' && status.caRotation.rootCaBundle?.state.startsWith('Publish');
  if (!hasBundle || isAtLeast(status.stage, 'Issuing') || !waitsForOwners(operation)) return [];
  return stale.filter((each) => needsOwner(spec, each) && !each.isSkipped);
}

/** The list of stale workloads that the status stores. */
export function listedWorkloads(operation: TalosOperation, stale: readonly StaleWorkload[]): LeftWorkloads {
  return { ...leftWorkloads(operation.spec, stale, MAX_NAMED_WORKLOADS), ...holdOf(operation, stale) };
}

/** The workloads that hold the switch, and those that did until they got the skip annotation. */
export function holdOf(
  operation: TalosOperation,
  stale: readonly StaleWorkload[],
): Pick<LeftWorkloads, 'awaited' | 'released'> {
  const { spec, status } = operation;
  const before = status.caRotation.staleWorkloads;
  const awaited = holdingSwitch(operation, stale).map(({ owner }) => owner);
  const annotated = stale
    .filter((each) => isAnnotated(spec, each) && before?.awaited?.includes(each.owner))
    .map(({ owner }) => owner);
  const released = [...new Set([...(before?.released ?? []), ...annotated])].filter((each) => !awaited.includes(each));
  return {
    ...(awaited.length > 0 && { awaited: awaited.slice(0, MAX_NAMED_WORKLOADS) }),
    ...(released.length > 0 && { released: released.slice(0, MAX_NAMED_WORKLOADS) }),
  };
}

function isAnnotated({ skipWorkloads }: OperationSpec, { owner, isSkipped = false }: StaleWorkload): boolean {
  return isSkipped && !isSkippedBy(skipWorkloads, owner);
}

/** Marks the workloads of a plan that will hold the switch, and says so. No earlier restart could clear that wait. */
export function plannedHold(
  operation: TalosOperation,
  hasBundle: boolean,
  workloads: readonly PlannedWorkload[],
): { readonly workloads: readonly PlannedWorkload[]; readonly notes: Note[] } {
  if (!hasBundle || !waitsForOwners(operation)) return { workloads, notes: [] };
  const { spec } = operation;
  const left = workloads.filter((each) => needsOwner(spec, each) && verdictOf(spec, each).verdict === 'yours');
  const awaited = left.filter(({ isSkipped }) => !isSkipped);
  const annotated = left.filter((each) => isAnnotated(spec, each));
  const names = (some: readonly StaleWorkload[]): string => workloadNames(some.map(({ owner }) => owner));
  return {
    workloads: workloads.map((each) => (awaited.includes(each) ? { ...each, isAwaited: true } : each)),
    notes: notes(
      'check',
      awaited.length > 0 &&
        `After the hand-off, the rotation waits until you restart these workloads, or give them the skip annotation that it prints: ${names(awaited)}.`,
      annotated.length > 0 &&
        `The switch to the new CA does not wait for these workloads, which have the skip annotation: ${names(annotated)}.`,
    ),
  };
}
