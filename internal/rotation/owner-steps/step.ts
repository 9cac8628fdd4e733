import type { TalosOperation, WorkloadOutcomes } from '../../../api/v1alpha1/index.ts';
import { countsText, OUTCOME_WORDS, outcomesOf } from '../outcomes/rows.ts';
import { unverifiedText } from '../outcomes/unverified.ts';
import { type StaleWorkloads, staleWorkloadsOf, stepLine } from '../workloads/listed.ts';
import { shownName } from '../workloads/names.ts';

/** Something that a cluster's owner must do. The CLI, `status.advice` and the UI render the same steps. */
export interface OwnerStep {
  /** With a command, the text has no final period, so that the command can follow a colon. */
  readonly text: string;
  /** The words of the `ichor` command that does it. */
  readonly command?: string;
  /** Whether that command needs only the store, and no route to the cluster. */
  readonly needsOnlyStore?: boolean;
  /** The workloads that the step is about, worst first, each with its own step. */
  readonly workloads?: Pick<StaleWorkloads, 'total' | 'items'>;
  /** `credentials`: handing out the new ones. `leak`: something that leaked, and that only the owner can change. */
  readonly topic?: 'credentials' | 'leak';
  /** Whether kubectl fails until this step is taken. */
  readonly restoresAccess?: boolean;
  /** Whether the cluster's assessment also reports this step as a finding. */
  readonly isFinding?: boolean;
  /** Whether the step is advice for every such rotation. The CLI prints it only with `--verbose`. */
  readonly isGeneral?: boolean;
  /** Whether the step no longer applies once the hand-off is complete. */
  readonly endsWithHandOff?: boolean;
}

/** The step for the workloads that an operation leaves to their owner, if there are any. */
export function workloadSteps(operation: TalosOperation): OwnerStep[] {
  const workloads = staleWorkloadsOf(operation);
  const outcomes = outcomesOf(operation);
  return outcomes === undefined ? staleSteps(workloads) : outcomeSteps(outcomes, workloads);
}

/** The step for workloads that have no outcomes yet. */
export function staleSteps(workloads: StaleWorkloads | undefined): OwnerStep[] {
  if (workloads === undefined) return [];
  const text = `Workloads may not have loaded the new Kubernetes CA (${workloads.total}). ${workloads.advice}`;
  return [{ text, workloads }];
}

/** The same once the workloads have outcomes. `stale` are those among them that may lack the new Kubernetes CA. */
export function outcomeSteps(outcomes: WorkloadOutcomes, stale: StaleWorkloads | undefined): OwnerStep[] {
  const items = outcomes.items
    .filter(({ command, note }) => command ?? note)
    .map(({ owner, outcome, leftBecause, command = null, note }) => {
      const harm = (outcome === 'Down' || outcome === 'CutOff') && OUTCOME_WORDS[outcome];
      const reason = harm || leftBecause;
      const remark = [harm && command && `${shownName(owner)} is ${harm}`, note].filter(Boolean).join('; ');
      return { owner, command, ...(reason && { reason }), ...(remark && { note: remark }) };
    });
  if (items.length === 0) return [];
  const isAnyLeft = outcomes.items.some(
    ({ outcome, action, leftBecause }) => outcome === 'Unknown' && (action === 'Left' || leftBecause !== undefined),
  );
  const advice = stale
    ? `Some may not have loaded the new Kubernetes CA. ${stale.advice}`
    : isAnyLeft && 'A pod that still uses an old token gets 401 until you restart it.';
  return [
    {
      text: [countsText(outcomes), advice, unverifiedText(outcomes)].filter(Boolean).join(' '),
      workloads: { total: items.length, items },
    },
  ];
}

/** A step's first workloads as lines for a shell. `statusCommand` lists the rest. */
export function workloadStepLines({ workloads }: OwnerStep, statusCommand: string, limit?: number): string[] {
  if (workloads === undefined) return [];
  const shown = workloads.items.slice(0, limit);
  const more = workloads.total - shown.length;
  return [...shown.map(stepLine), ...(more > 0 ? [`# and ${more} more, which this lists: ${statusCommand}`] : [])];
}
