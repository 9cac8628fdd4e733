import type { WorkloadOutcomes } from '../../api/v1alpha1/index.ts';
import { countsText } from '../rotation/outcomes/rows.ts';
import { type OwnerStep, outcomeSteps, staleSteps } from '../rotation/owner-steps/step.ts';
import { type StaleWorkloads, stepLine } from '../rotation/workloads/listed.ts';
import { shownName, workloadNames } from '../rotation/workloads/names.ts';

const CONTEXT = "Use this cluster's kubectl context.";

/** A problem, followed by lines that can be pasted into a shell. */
export function withShellLines(problem: string, lines: readonly (string | undefined)[]): string {
  return [problem, ...lines.flatMap((line) => (line ? `    ${line.replaceAll(/\p{C}/gu, '?')}` : []))].join('\n');
}

/** A step about workloads, with what to run for each. A remark has its own line, so that it stays a comment if it wraps. */
export function workloadStepText({ text, workloads: { items, total } = { items: [], total: 0 } }: OwnerStep): string {
  return withShellLines(items.some(({ command }) => command) ? `${text} ${CONTEXT}` : text, [
    ...items.flatMap((item) => {
      const { owner, command, note } = item;
      return command && note ? [`# ${shownName(owner)}: ${note}`, command] : stepLine(item);
    }),
    ...(total > items.length ? [`# and ${total - items.length} more: ichor cluster status lists all of them`] : []),
  ]);
}

/** What is known about the workloads, and the owner's step for them. */
export interface OutcomeText {
  readonly facts: readonly string[];
  readonly steps: readonly string[];
}

/**
 * Counts the workloads by outcome, says when to check again, and gives the steps. Without outcomes, it lists `stale`.
 * A failing workload is only counted, because its finding has its step.
 */
export function outcomeText(outcomes: WorkloadOutcomes | undefined, stale: StaleWorkloads | undefined): OutcomeText {
  if (outcomes === undefined) return { facts: [], steps: staleSteps(stale).map(workloadStepText) };
  const { pending = [], settled = [] } = Object.groupBy(
    outcomes.items.filter(({ isFailing }) => !isFailing),
    ({ isPending }) => (isPending ? 'pending' : 'settled'),
  );
  // The step begins with the counts.
  const steps = outcomeSteps({ ...outcomes, items: settled }, stale).map(workloadStepText);
  const waits = [...Map.groupBy(pending, ({ note }) => note)].map(
    ([note, rows]) => `No verdict yet on ${workloadNames(rows.map(({ owner }) => owner))}: ${note}.`,
  );
  return { facts: [...(steps.length > 0 ? [] : [countsText(outcomes)]), ...waits], steps };
}

/** The same as one list. */
export function outcomeLines(outcomes: WorkloadOutcomes | undefined, stale: StaleWorkloads | undefined): string[] {
  const { facts, steps } = outcomeText(outcomes, stale);
  return [...steps, ...facts];
}
