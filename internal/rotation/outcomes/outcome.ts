import type { WorkloadRecord } from '../../../api/v1alpha1/index.ts';
import type { SilentProgram } from '../../../api/v1alpha1/workload-outcomes.ts';
import { type OldPod, type Silence, showsHabits, silencesOf } from './contact.ts';
import type { RequestLog } from './request-log.ts';

/** Why a workload may be less ready than before the rotation. */
export interface Shortfall {
  readonly text: string;
  /** Whether it is known to have had more ready pods. */
  readonly isCertain: boolean;
  /** Whether only time may be missing, as for a slow start or after a restart of the kubelet. */
  readonly mayPass?: boolean;
  /** When the newest of its unready pods was created. */
  readonly startedAt?: number;
  /** Whether only pods from before the switch are unready, so that the loss of the API may be the cause. */
  readonly isOfOldPods?: boolean;
}

/** What is known about a workload after a rotation. */
export interface WorkloadState {
  /** As of the last assessment. */
  readonly record: WorkloadRecord;
  /** A pod is listed once for each secret that it may lack. */
  readonly oldPods: readonly OldPod[];
  /** Whether those have all restarted in place, so that only what their init containers copied can be old. */
  readonly isRestarted?: boolean;
  readonly shortfall?: Shortfall | undefined;
  /** Why it may be less ready than before, although it has reached its count. */
  readonly doubt?: Pick<Judgement, 'reason' | 'waitMs'> | undefined;
  /** How much longer its repair may be under way. */
  readonly repairMs?: number;
  readonly isNetworking?: boolean;
  /** Whether it may have copied its credentials for a CNI plugin, so that its own requests prove nothing. */
  readonly copiesCredentials?: boolean;
  readonly hasSkipAnnotation?: boolean;
  /** Whether the old CA has leaked. A pod that works may still trust it. */
  readonly isLeak?: boolean;
}

/** The moment of an assessment, in ms since the epoch. Without `log`, what earlier logs showed still stands. */
export interface Moment {
  readonly now: number;
  readonly completedAt: number;
  readonly log: RequestLog | undefined;
}

type Judgement = Pick<WorkloadRecord, 'outcome' | 'reason' | 'isFailing' | 'isUnready'> & {
  /** Set if it is too early to tell. */
  readonly waitMs?: number;
};

const SECRET_NAMES = { ca: 'the Kubernetes CA', key: 'the service-account key' } as const;

/** A program that is silent in more pods than this is stored once, for all of them. */
const MAX_PODS = 5;
const MAX_PROGRAMS = 20;

/** How long a verdict may stay pending beyond the silence that it needs, as when a log cannot be read. */
const GRACE_MS = 300_000;

/** How long a pod may be starting, after a rotation or a repair. */
export const RECOVERY_MS = 120_000;

/** For how long after a rotation a new outage raises an alarm. */
const BLAME_MS = 3_600_000;

const MINUTE_MS = 60_000;

/** The outcome of a workload. Once it has worked, it is not judged again. */
export function outcomeOf(state: WorkloadState, moment: Moment): WorkloadRecord {
  const { record, oldPods, isRestarted, hasSkipAnnotation } = state;
  const { owner, action, leftBecause, dataPods, readyBefore, apiVersion } = record;
  const known = record.silentPrograms ?? record.silentPods?.map((pod) => ({ pod, isCutOff: true }));
  const silences = oldPods.flatMap((pod) => silencesOf(pod, known, moment.log)).sort((a, b) => rank(a) - rank(b));
  const hasHabits = known !== undefined || oldPods.every((pod) => showsHabits(moment.log, pod));
  const { isFailing, waitMs, ...judgement }: Judgement =
    record.outcome === 'Working'
      ? { outcome: 'Working', reason: record.reason }
      : withReadiness(byRequests(state, silences, hasHabits, moment), state, moment);
  const works = judgement.outcome === 'Working';
  // Few init containers copy a secret, so only evidence justifies the advice to replace a pod that has restarted.
  const isPresumedFine = isRestarted && judgement.outcome !== 'CutOff';
  const procedure = isPresumedFine && !works && dataPods ? 'init-copy' : record.procedure;
  const hasOldCa = (!works || state.isLeak) && !isPresumedFine && oldPods.some(({ secret }) => secret === 'ca');
  const judged = {
    owner,
    action,
    ...judgement,
    ...present({ leftBecause, procedure, hasOldCa }),
    ...((!works || hasOldCa) && present({ dataPods })),
  };
  if (works) return judged;
  // An annotation that kept Ichor from restarting the workload says nothing about the harm that followed.
  const wasSkipped = hasSkipAnnotation && (record.outcome === undefined ? action !== 'Restarted' : record.wasSkipped);
  const isDismissed = hasSkipAnnotation && !wasSkipped;
  const isUnverified = record.isUnverified && oldPods.length > 0 && !isPresumedFine;
  const recheckAt = waitMs && new Date(Math.ceil((moment.now + waitMs) / MINUTE_MS) * MINUTE_MS).toISOString();
  return {
    ...judged,
    ...(readyBefore !== undefined && { readyBefore }),
    ...present({ apiVersion, wasSkipped }),
    ...(!isDismissed && { ...present({ isFailing, isUnverified }), ...(recheckAt && { isPending: true, recheckAt }) }),
    ...(hasHabits && oldPods.length > 0 && remembered(silences.map(({ program }) => program))),
  };
}

/** Whether a workload was down or cut off at the last assessment, even if that was dismissed. */
export function hasFailed({ outcome }: WorkloadRecord): boolean {
  return outcome === 'Down' || outcome === 'CutOff';
}

function withReadiness(contact: Judgement, state: WorkloadState, moment: Moment): Judgement {
  const { record, shortfall, doubt, repairMs } = state;
  if (!shortfall && repairMs && contact.outcome === 'Working')
    return { outcome: 'Unknown', reason: 'its pods are being replaced', isUnready: true, waitMs: repairMs };
  if (!shortfall && doubt && contact.outcome === 'Working') return { outcome: 'Unknown', isUnready: true, ...doubt };
  const wasDown = record.readyBefore === 0;
  if (shortfall === undefined || (contact.outcome === 'CutOff' && (shortfall.isOfOldPods || wasDown))) return contact;
  const unready = { reason: shortfall.text, isUnready: true };
  const down = { ...unready, outcome: 'Down', isFailing: true } as const;
  if ((hasFailed(record) && !wasDown) || contact.isFailing) return down;
  const ageMs = moment.now - moment.completedAt;
  const isBlamed = ageMs < BLAME_MS || record.outcome === undefined || (record.isPending && record.isUnready);
  // A pod that is created later, as in a routine update, gets the same time to start.
  const waitMs = Math.max(moment.completedAt, shortfall.startedAt ?? 0) + RECOVERY_MS - moment.now;
  if (isBlamed && shortfall.mayPass && waitMs > 0) return { ...unready, outcome: 'Unknown', waitMs };
  return shortfall.isCertain && isBlamed ? down : { ...contact, ...unready, outcome: 'Unknown' };
}

function byRequests(state: WorkloadState, silences: readonly Silence[], hasHabits: boolean, moment: Moment): Judgement {
  const { record, oldPods, isNetworking, copiesCredentials } = state;
  const [worst] = silences;
  const secret = (worst ?? oldPods[0])?.secret;
  if (secret === undefined) {
    const reason =
      record.action === 'Drained' ? 'it came back after the reboot' : 'its pods have restarted, and are ready';
    return { outcome: 'Working', reason };
  }
  // The logs do not say which of two secrets a silent program lacks.
  const isEither = silences.some((each) => each.secret !== secret);
  const since = isEither ? 'since the rotation' : `since ${SECRET_NAMES[secret]} was replaced`;
  const unknown = (reason: string): Judgement => ({ outcome: 'Unknown', reason, isFailing: isNetworking });
  if (worst?.program.isCutOff) {
    const habit = worst.program.watches ? 'watched the API' : 'called the API steadily';
    return { outcome: 'CutOff', reason: `it ${habit}, but not ${since}`, isFailing: true };
  }
  const stopped = stoppedPoll(record, silences);
  if (stopped !== undefined)
    return { outcome: 'CutOff', reason: `it polled ${stopped} steadily, but not ${since}`, isFailing: true };
  if (copiesCredentials) return unknown('it may have copied the old credentials for its CNI plugin');
  if (worst === undefined) return { outcome: 'Working', reason: `it has called the API ${since}` };
  const waitMs = record.isFailing && !hasFailed(record) ? 0 : waitFor(silences, hasHabits, moment);
  const cause = moment.log?.problem ? `, and ${moment.log.problem}` : '';
  if (waitMs > 0) return { outcome: 'Unknown', reason: `it has not been seen to reconnect ${since}${cause}`, waitMs };
  const isBlind = !hasHabits || moment.log?.completeSince === Infinity;
  const gap = moment.log?.problem ?? 'an audit log is incomplete';
  const { resource } = worst.program;
  const silence = resource === undefined ? 'not all of it has called the API' : `it has stopped polling ${resource}`;
  const why = isBlind ? `${gap}, so no alarm is possible` : silence;
  return unknown(
    `${state.isRestarted ? 'its init containers have not run' : 'it has not restarted'} ${since}, and ${why}`,
  );
}

/**
 * The resource whose steady poll keeps an alarm up. Its silence alone raises none, but a program may have several
 * clients, so the calls of another are no evidence that this one has recovered.
 */
function stoppedPoll(record: WorkloadRecord, silences: readonly Silence[]): string | undefined {
  const isOverdue = ({ leftMs }: Silence): boolean => record.outcome === 'CutOff' || leftMs === undefined;
  const resources = silences.filter(isOverdue).flatMap(({ program }) => program.resource ?? []);
  return hasFailed(record) ? resources[0] : undefined;
}

/** How long until the logs can give a verdict. 0 if they never will, or have had their time. */
function waitFor(silences: readonly Silence[], hasHabits: boolean, { now, completedAt, log }: Moment): number {
  const graceMs = completedAt + GRACE_MS - now;
  if (!hasHabits) return log?.hasFailed === false ? 0 : Math.min(MINUTE_MS, graceMs);
  return silences.reduce(
    (most, { program: { limitSeconds = -Infinity }, leftMs = MINUTE_MS }) =>
      Math.max(most, Math.min(leftMs, limitSeconds * 1_000 + graceMs)),
    0,
  );
}

function rank({ program: { isCutOff, watches, resource, limitSeconds } }: Silence): number {
  if (resource !== undefined) return 6;
  return (isCutOff ? 0 : 3) + (watches ? 0 : limitSeconds ? 1 : 2);
}

/** What the next assessment must know of these programs, which are listed worst first. */
function remembered(programs: readonly SilentProgram[]): Pick<WorkloadRecord, 'silentPrograms' | 'silentPods'> {
  const alike = Map.groupBy(programs, ({ agent, watches, resource }) => `${watches} ${resource} ${agent}`);
  const silentPrograms = [...alike.values()].flatMap((all) => {
    const worst = [...Map.groupBy(all, ({ pod }) => pod).values()].flatMap((own) => own.slice(0, 1));
    return worst.length > MAX_PODS ? worst.slice(0, 1).map(({ pod: _any, ...program }) => program) : worst;
  });
  const pods = new Set(programs.flatMap(({ pod, isCutOff }) => (isCutOff && pod) || []));
  return {
    silentPrograms: silentPrograms.slice(0, MAX_PROGRAMS),
    ...(pods.size > 0 && { silentPods: [...pods].slice(0, 10) }),
  };
}

/** Leaves out the fields that are unset or false. */
function present<T extends object>(fields: T): Partial<T> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value)) as Partial<T>;
}
