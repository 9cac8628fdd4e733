import type { OperationStatus, Reason, Remedy, Subject } from '../../api/v1alpha1/index.ts';
import { type Context, isKnown } from './context.ts';
import type { Decision, Waiting } from './decision.ts';
import { sinceLastChange } from './hold.ts';
import type { Observation } from './observation.ts';
import { USERS_TURN } from './remedies/index.ts';
import { subjectFor } from './subject.ts';
import { contextOf } from './tracks.ts';
import { awaitedText } from './wait-wording.ts';

/** How long a wait says only what it awaits. Restarts and reboots cause errors in every healthy rotation. */
export const QUIET_MS = 60_000;

/** The same for a reboot, in which a server's firmware alone takes minutes. */
const REBOOT_QUIET_MS = 300_000;

/** The reasons whose waits describe their own progress, unless they have a limit or quote an error. */
const IN_OWN_WORDS: ReadonlySet<Reason> = new Set<Reason>([
  ...USERS_TURN,
  'AwaitingClients',
  'AwaitingTokens',
  'CordoningControlPlane',
  'DrainingControlPlane',
  'RestartingApid',
  'RestartingKubelet',
  'RestartingWorkloads',
]);

/** A decision as the user reads it. */
export interface ReportText {
  readonly message: string;
  readonly subject: Subject;
}

/**
 * The message and subject that the status and every display give for a decision. A wait says what it awaits, and once
 * it is late adds its cause, which is then also `subject.error`. Any other decision keeps its own message.
 */
export function reportText(decision: Decision, observation: Observation, remedies?: readonly Remedy[]): ReportText {
  const { brief, full } = wordingsOf(decision, observation, remedies);
  return full && isLate(contextOf(observation), decision, brief.message) ? full : brief;
}

/**
 * Like `reportText`, but the message always has the cause. That counts as an error unless the stored status shows the
 * same wait and it is not late, because nothing else tells how long it has lasted.
 */
export function explainedText(decision: Decision, observation: Observation, remedies?: readonly Remedy[]): ReportText {
  const { brief, full } = wordingsOf(decision, observation, remedies);
  if (full === undefined) return brief;
  const isStored = observation.operation.status.message === brief.message;
  return isStored && !isLate(contextOf(observation), decision, brief.message)
    ? { ...brief, message: full.message }
    : full;
}

/** A decision without its cause and, for a wait that has one, with it. */
function wordingsOf(
  decision: Decision,
  observation: Observation,
  remedies: readonly Remedy[] | undefined,
): { readonly brief: ReportText; readonly full?: ReportText } {
  const subject = subjectFor(decision, observation, remedies);
  const { message } = decision;
  if (decision.kind !== 'wait') return { brief: { message, subject } };
  const { error, ...about } = subject;
  const isOwn = IN_OWN_WORDS.has(decision.reason) && decision.limit === undefined && error === undefined;
  const awaited = decision.awaits ?? (isOwn ? message : awaitedIn(decision, about, observation));
  const brief = { message: awaited, subject: about };
  if (awaited === message) return { brief };
  const full = message.startsWith(awaited) ? message : `${awaited}; last error: ${message}`;
  return { brief, full: { message: full, subject: { ...about, error: error ?? message.replace(`${awaited}: `, '') } } };
}

function awaitedIn({ reason }: Waiting, subject: Subject, observation: Observation): string {
  const { machines, operation } = observation;
  const { node } = subject;
  if (reason !== 'RebootingEtcd' || node === undefined) return awaitedText({ reason, subject }, observation);
  const machine = machines.find(({ name }) => name === node);
  if (machine === undefined || !isKnown(machine)) return `waiting for ${node} to boot`;
  return machine.talos.value.bootId === operation.status.caRotation.etcdRebootBootID
    ? `waiting for ${node} to shut down`
    : awaitedText({ reason: 'ApiServerNotReady', subject });
}

/**
 * Whether the history shows too much of this wait since Ichor last changed a node. The times add up, so that a process
 * that keeps crashing cannot hide its error by alternating between two waits.
 */
function isLate(context: Context, decision: Decision, awaited: string): boolean {
  const { now, operation } = context.observation;
  const { history, stage } = operation.status;
  const changedAt = now - sinceLastChange(context);
  let waitedMs = 0;
  for (const [index, entry] of history.entries()) {
    const [start, next] = [Date.parse(entry.time), history[index + 1]];
    // A retry can count as a change, so the latest entry counts whenever it began.
    if (entry.stage !== stage || (start < changedAt && next !== undefined)) continue;
    if (hasCause(entry) && [';', ':', ' ('].some((mark) => entry.message.startsWith(awaited + mark))) return true;
    if (entry.message === awaited) waitedMs += (next === undefined ? now : Date.parse(next.time)) - start;
  }
  // During a reboot, only a wait for some other fault has a limit of its own.
  const isReboot =
    decision.reason === 'RebootingEtcd' && context.status.etcdRebooting !== undefined && !('limit' in decision);
  return waitedMs >= (isReboot ? REBOOT_QUIET_MS : QUIET_MS);
}

export function hasCause({ subject }: Pick<OperationStatus, 'subject'>): boolean {
  return subject?.error !== undefined;
}

/** The steps whose general advice offers a choice or explains a delay. That of the others is about trouble. */
const INFORMATIVE: ReadonlySet<Reason> = new Set<Reason>([
  ...USERS_TURN,
  'AwaitingClients',
  'AwaitingTokens',
  'Completed',
  'PastPointOfNoReturn',
  'ProjectingRootCABundle',
  'Starting',
]);

/** Whether an operation that is not blocked needs the general advice for its reason. */
export function needsAdvice(step: Pick<OperationStatus, 'reason' | 'subject'>): boolean {
  return INFORMATIVE.has(step.reason) || hasCause(step);
}
