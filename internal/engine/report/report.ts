import {
  type CaRotationStatus,
  KeyRotationStatus,
  type OperationCondition,
  type OperationStage,
  type OperationStatus,
  ROTATION_FINALIZER,
  TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import { UNSAVED_CONDITION } from '../../rotation/ca/way-back.ts';
import { bounded } from '../../rotation/clients/summary.ts';
import { type Decision, retriesBlock, type StatusPatch } from '../../rotation/decision.ts';
import { waitsAfter } from '../../rotation/hold.ts';
import { merged } from '../../rotation/merged.ts';
import type { Observation } from '../../rotation/observation.ts';
import { reportText } from '../../rotation/report-text.ts';
import { wallDate } from '../../rotation/wall-time.ts';
import type { OperationChange } from '../ports.ts';
import { partOf, patched, type StatusUpdate, type TrackStatus } from '../track.ts';
import { engineTracks } from '../tracks.ts';
import { reportedRemedies } from './remedies.ts';

/** How many changes of reason or message the status keeps. */
export const HISTORY_LENGTH = 50;

/** The input for computing an operation's next status, once the engine has decided what to do. */
export interface StatusInput {
  readonly operation: TalosOperation;
  readonly decision: Decision;
  readonly observation: Observation;
  readonly patch: StatusPatch | undefined;
  /** The stage to enter. Set only after the action that leads to it has finished. */
  readonly stage?: OperationStage | undefined;
}

/** Computes an operation's status from what the engine decided to do. Only this function produces the status text. */
export function statusOf(input: StatusInput): OperationStatus {
  const { operation, observation, patch } = input;
  const { remedies: previous, ...status } = operation.status;
  const remedies = retriesBlock(status, input.decision) ? previous : reportedRemedies(input.decision, observation);
  const { message, subject } = reportText(input.decision, observation, remedies);
  const decision = { ...input.decision, message };
  const now = new Date(observation.now).toISOString();
  const stage = input.stage ?? status.stage;
  const update = { operation, decision, observation, patch, stage, now };
  const waits = waitsAfter(status.caRotation.waits ?? [], decision, observation.now);
  // Earlier releases stored no wait timers. Add none while such an operation is blocked, so that it stays blocked.
  const isUntimed = status.caRotation.waits === undefined && decision.kind === 'blocked';
  const caRotation = { ...rolloutAfter(update), ...(!isUntimed && { waits }) };
  const reports = engineTracks(operation).map((track) => track.report(update, caRotation));
  const conditions = reports.flatMap((report) => report.conditions ?? []);
  return {
    ...status,
    observedGeneration: operation.metadata.generation,
    phase: phaseOf(status, decision, stage),
    stage,
    reason: decision.reason,
    message,
    subject,
    ...(remedies && { remedies: [...remedies] }),
    caRotation,
    ...merged(reports),
    ...(observation.clients && { clients: bounded(observation.clients) }),
    conditions: conditionsOf(operation, decision, conditions, now),
    history: historyOf(status, { time: now, stage, reason: decision.reason, message, subject }),
    ...(stage === 'Done' && status.completedAt === undefined ? { completedAt: wallDate(observation) } : {}),
  };
}

/**
 * Computes `status.caRotation`, which tracks the rollout and its reboots for every operation type. If a field also
 * exists in `status.keyRotation`, a key rotation stores it only there.
 */
function rolloutAfter({ operation: { spec, status }, patch, stage, now }: StatusUpdate): CaRotationStatus {
  const ended = {
    drainStall: undefined,
    drainAttempts: undefined,
    ...(stage === 'Done' && { drainBatch: undefined, tiedWorkloads: undefined }),
  };
  const entered = stage === status.stage ? {} : { stageStartedAt: now, etcdRestarted: [], ...ended };
  const fields = Object.entries(partOf({ ...entered, ...patch }, CA_STATUS) ?? {});
  const own = fields.filter(([field]) => !(field in KEPT_ELSEWHERE[spec.type]));
  return own.length === 0 ? status.caRotation : patched(status.caRotation, Object.fromEntries(own));
}

const KEPT_ELSEWHERE: Readonly<Record<TalosOperation['spec']['type'], object>> = {
  CARotation: {},
  KeyRotation: KeyRotationStatus.shape,
  Rotation: {},
  Repair: {},
};

const CA_STATUS = TalosOperation.shape.status.shape.caRotation;

function isBlocked(status: OperationStatus, decision: Decision): boolean {
  return decision.kind === 'blocked' || retriesBlock(status, decision);
}

function phaseOf(status: OperationStatus, decision: Decision, stage: OperationStage): OperationStatus['phase'] {
  if (stage === 'Done') return 'Completed';
  if (isBlocked(status, decision) || decision.reason === 'PausedByUser') return 'Paused';
  return 'InProgress';
}

function conditionsOf(
  { spec, status }: TalosOperation,
  decision: Decision,
  own: NonNullable<TrackStatus['conditions']>,
  now: string,
): OperationStatus['conditions'] {
  const { reason, message } = decision;
  const isDone = reason === 'Completed';
  const wanted = [
    {
      type: spec.type,
      status: isBlocked(status, decision) ? ('False' as const) : isDone ? ('True' as const) : ('Unknown' as const),
      reason,
      message,
    },
    ...own,
    ...(decision.kind === 'act' ? (decision.conditions ?? []) : []),
  ];
  const renewed = [UNSAVED_CONDITION, ...wanted];
  const kept = status.conditions.filter((each) => !renewed.some((other) => other.type === each.type));
  const changed = wanted.map((each) => {
    const before = status.conditions.find((other) => other.type === each.type);
    // `lastTransitionTime` changes only with the condition's value, because settle times are measured from it.
    return { ...each, lastTransitionTime: before?.status === each.status ? before.lastTransitionTime : now };
  });
  return [...kept, ...changed];
}

function historyOf(status: OperationStatus, entry: OperationStatus['history'][number]): OperationStatus['history'] {
  const last = status.history.at(-1);
  const isSame =
    last !== undefined &&
    last.stage === entry.stage &&
    last.reason === entry.reason &&
    saysTheSame(last.message, entry.message);
  return isSame ? status.history : [...withRoom(status.history), entry];
}

/** Makes room in a full history: drops the oldest entry that is not the first of its stage. */
function withRoom(history: OperationStatus['history']): OperationStatus['history'] {
  if (history.length < HISTORY_LENGTH) return history;
  const oldest = history.findIndex(({ stage }, index) => history.findIndex((each) => each.stage === stage) < index);
  return history.toSpliced(oldest, 1);
}

/** Whether two messages are equal apart from a countdown, which changes every second. */
export function saysTheSame(a: string, b: string): boolean {
  return a === b || withoutNumbers(a) === withoutNumbers(b);
}

function withoutNumbers(message: string): string {
  return message.replaceAll(/\d+ s\b/g, 's');
}

/** Builds the update of an operation: its status and, when due, removal of its hand-off annotation or finalizer. */
export function changeOf(operation: TalosOperation, decision: Decision, status: OperationStatus): OperationChange {
  const effect = decision.kind === 'act' ? decision.effect.kind : undefined;
  const released = operation.metadata.finalizers.filter((each) => each !== ROTATION_FINALIZER);
  const isEntering = effect === 'enter-stage' && status.stage === 'AwaitingCredentials';
  return {
    status,
    ...(isEntering || (decision.kind === 'act' && decision.dropsHandoff) ? { dropHandoff: true } : {}),
    ...(effect === 'complete' || effect === 'abandon' ? { finalizers: released } : {}),
  };
}

/** Whether the new status is worth writing. A change in a countdown alone is not. */
export function isNews(before: OperationStatus, after: OperationStatus): boolean {
  return !tellsTheSame(before, after);
}

function tellsTheSame(before: OperationStatus, after: OperationStatus): boolean {
  const { message, history: _history, conditions, ...rest } = before;
  const { message: nextMessage, history: _nextHistory, conditions: nextConditions, ...nextRest } = after;
  return (
    saysTheSame(message, nextMessage) &&
    conditions.length === nextConditions.length &&
    conditions.every((each, index) => isSameCondition(each, nextConditions[index])) &&
    isSame(rest, nextRest)
  );
}

function isSameCondition(before: OperationCondition, after: OperationCondition | undefined): boolean {
  // Most conditions are unchanged, and are then the same object.
  if (before === after || after === undefined) return before === after;
  const { message, ...rest } = before;
  const { message: nextMessage, ...nextRest } = after;
  return saysTheSame(message, nextMessage) && isSame(rest, nextRest);
}

/** Whether two values serialize to the same JSON, ignoring key order and undefined fields. */
function isSame(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (!isObject(a) || !isObject(b) || Array.isArray(a) !== Array.isArray(b)) return false;
  return (
    Object.keys(a).every((key) => isSame(a[key], b[key])) &&
    Object.keys(b).every((key) => a[key] !== undefined || b[key] === undefined)
  );
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}
