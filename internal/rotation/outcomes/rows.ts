import {
  type CaRotationStatus,
  WORKLOAD_OUTCOMES,
  type WorkloadOutcome,
  type WorkloadOutcomes,
  type WorkloadRecord,
  type WorkloadRow,
} from '../../../api/v1alpha1/index.ts';
import { type Scope, skipAnnotation, skipCommand } from '../workloads/skip.ts';
import { awaitedStepOf, type Step, stepOf } from '../workloads/steps.ts';
import { hasFailed } from './outcome.ts';

/** The part of an operation that holds its outcomes. */
type Judged = Scope & {
  readonly metadata: { readonly name: string };
  readonly status: { readonly caRotation: Pick<CaRotationStatus, 'workloads'> };
};

/**
 * The outcomes of these operations' workloads, as of the last assessment. `undefined` if there are none, as before an
 * operation is complete. A workload of several operations gets its worst outcome, or else that of the first.
 */
export function outcomesOf(...operations: readonly Judged[]): WorkloadOutcomes | undefined {
  const records = operations.flatMap((judged) =>
    (judged.status.caRotation.workloads ?? []).map((each) => ({ ...each, judged })),
  );
  const rows = worstFirst(records).flatMap(rowOf);
  const items = [...Map.groupBy(rows, ({ owner }) => owner).values()].flatMap((group) => group.slice(0, 1));
  const count = (outcome: WorkloadOutcome): number => items.filter((each) => each.outcome === outcome).length;
  const counts = { Down: count('Down'), CutOff: count('CutOff'), Unknown: count('Unknown'), Working: count('Working') };
  return items.length === 0 ? undefined : { counts, items };
}

/** How sentences name each outcome. */
export const OUTCOME_WORDS = { Down: 'down', CutOff: 'cut off', Unknown: 'unknown', Working: 'working' } as const;

/** The counts as a sentence. */
export function countsText({ counts }: WorkloadOutcomes): string {
  const present = WORKLOAD_OUTCOMES.filter((each) => counts[each] > 0);
  return `Workloads: ${present.map((each) => `${counts[each]} ${OUTCOME_WORDS[each]}`).join(', ')}.`;
}

/** Sorts by outcome. Within one, failures come first, then pending and unverified ones, and then those that need more than a plain rollout. */
export function worstFirst<T extends WorkloadRecord>(records: readonly T[]): T[] {
  const rank = ({ outcome = 'Unknown' }: T): number => WORKLOAD_OUTCOMES.indexOf(outcome);
  const urgency = ({ isFailing, isPending, isUnverified, procedure }: T): number =>
    [isFailing, isPending, isUnverified, procedure, true].findIndex(Boolean);
  return records.toSorted((a, b) => rank(a) - rank(b) || urgency(a) - urgency(b));
}

function rowOf(record: WorkloadRecord & { readonly judged: Judged }): WorkloadRow[] {
  const { owner, action, leftBecause, outcome, reason = '', isFailing = false, judged } = record;
  if (outcome === undefined) return [];
  const isUnverified = record.isUnverified && !isFailing && !record.isPending;
  const { command, note } = stepFor(record, isUnverified && !record.wasSkipped ? skipAnnotation(judged) : undefined);
  const dismissal = (isFailing || isUnverified) && dismissalOf(record, skipAnnotation(judged));
  const optional = {
    ...(leftBecause && { leftBecause }),
    ...(command && { command }),
    ...(note && { note }),
    ...(dismissal && { dismissal }),
    ...(record.isPending && { isPending: true }),
    ...(isUnverified && { isUnverified }),
    ...(hasFailed(record) && !isFailing && { isDismissed: true }),
  };
  return [{ owner, action, outcome, reason, isFailing, ...optional, operation: judged.metadata.name }];
}

/** An annotation that was there during the rotation dismisses nothing, so it is not advised again. */
function dismissalOf({ owner, wasSkipped }: WorkloadRecord, annotation: string): string | undefined {
  if (wasSkipped) return undefined;
  const lead = 'To dismiss the alarm for this rotation,';
  const command = skipCommand({ owner }, annotation);
  return command ? `${lead} run ${command}` : `${lead} annotate its pods with ${annotation}`;
}

/** With `annotation`, a step that Ichor cannot see ends by adding it, so that the check passes afterwards. */
function stepFor(record: WorkloadRecord, annotation: string | undefined): Step {
  const { outcome, hasOldCa, isPending, recheckAt, isUnready } = record;
  if (outcome === 'Working' && !hasOldCa) return { command: null };
  if (isPending)
    return {
      command: null,
      note: `check again ${recheckAt ? `after ${recheckAt.slice(11, 16)} UTC` : 'in two minutes'}`,
    };
  if (outcome !== 'Down' && !isUnready) return annotation ? awaitedStepOf(record, annotation) : stepOf(record);
  // Another restart would not bring its pods back.
  const [namespace] = /^[a-z0-9-]+(?=\/)/.exec(record.owner) ?? [];
  return {
    command: namespace ? `kubectl -n ${namespace} events --types Warning` : null,
    note: 'find out why its pods are not ready, and fix that',
  };
}
