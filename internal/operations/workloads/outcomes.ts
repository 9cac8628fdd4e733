import { isDeepStrictEqual } from 'node:util';
import {
  awaitsOutcomes,
  MAX_WORKLOAD_RECORDS,
  openWorkloads,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import type { OnActivity } from '../../engine/activity.ts';
import { viaAny } from '../../engine/observe/kubernetes.ts';
import { type Requests, readRequestLog } from '../../engine/workloads/request-log.ts';
import { readWorkloadStates } from '../../engine/workloads/states.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { outcomeOf, type WorkloadState } from '../../rotation/outcomes/outcome.ts';
import { worstFirst } from '../../rotation/outcomes/rows.ts';
import { endOf, switchOf } from '../../rotation/outcomes/switches.ts';
import { isUrgent } from '../../rotation/workloads/restart.ts';
import type { ClusterContext } from '../cluster-view.ts';
import type { LogPace } from './log-pace.ts';

/** What is needed to judge a cluster's workloads. */
export interface OutcomeContext extends ClusterContext {
  readonly machines: readonly MachineObservation[];
  readonly logPace?: LogPace | undefined;
  readonly onActivity?: OnActivity | undefined;
  /** Whether the store is outdated, so that nothing may be written to it. */
  readonly isOutdated: boolean;
}

/** The operations whose workloads still matter, newest first, with current outcomes in their status. */
export interface Judged {
  readonly operations: readonly TalosOperation[];
  /** Why workloads that have no outcome yet could not be read. */
  readonly problem?: string | undefined;
}

/** How far back the logs are read: from the operation's switch, and from now once that has been judged. */
const LOOKBACK_MS = 3_600_000;

/** For this long after a rotation, Ichor retries the older logs if it could not read them. */
const RETRY_MS = 86_400_000;

/** Judges the workloads of completed operations, and stores what has changed. With nothing unresolved, it reads nothing. */
export async function judgeWorkloads(context: OutcomeContext, all: readonly TalosOperation[]): Promise<Judged> {
  const { view, clock, machines, logPace } = context;
  const operations = relevant(all.map((each) => logPace?.recall(each) ?? each));
  const ask = machines.filter(({ role, talos }) => role === 'controlplane' && talos.known);
  const unreadyNodes = machines.filter(({ node }) => node.known && !node.value?.ready).map(({ name }) => name);
  const open = ask.length > 0 ? operations.filter(isUnresolved) : [];
  const isLeakOpen = all.some((each) => each.status.phase === 'InProgress' && isUrgent(each));
  let reading: Promise<Requests | undefined> | undefined;
  async function readCallers(): Promise<Requests['callers'] | undefined> {
    if (!isLeakOpen) reading ??= readLog(context, open);
    return (await reading)?.callers;
  }
  const states = new Map<TalosOperation, WorkloadState[]>();
  for (const operation of logPace?.take('pods', open, clock.now()) === false ? [] : open) {
    const query = { operation, now: clock.now(), unreadyNodes, readCallers };
    const own = await viaAny({ session: view.session, ask }, (client) => readWorkloadStates(client, query));
    if (!own.known) return { operations, problem: judgedOf(operation) ? undefined : own.message };
    states.set(operation, own.value);
  }
  const log = await reading;
  const judged = operations.map(async (operation) => {
    const own = states.get(operation);
    const next = own ? withOutcomes(operation, own, log, clock.now()) : operation;
    const stored = all.find(({ metadata }) => metadata.uid === operation.metadata.uid);
    if (stored && judgedOf(next)) await remember(context, stored, next);
    return next;
  });
  return { operations: await Promise.all(judged) };
}

/** The latest rotation of the CA and of the key speak for the pods of earlier ones, except for their open workloads. */
function relevant(all: readonly TalosOperation[]): TalosOperation[] {
  const done = all
    .filter(({ status }) => status.stage === 'Done')
    .sort((a, b) => b.metadata.creationTimestamp.localeCompare(a.metadata.creationTimestamp));
  const latest = [
    done.find(({ status }) => status.caRotation.workloads !== undefined),
    done.find(({ status }) => status.caRotation.targets.includes('kubernetes')),
    done.find(({ status }) => status.keyRotation?.signingSince !== undefined),
  ];
  return done.filter((each) => latest.includes(each) || awaitsOutcomes(each) || openWorkloads(each).length > 0);
}

function judgedOf({ status }: TalosOperation): 'Pods' | 'Logs' | undefined {
  return status.caRotation.workloadCheck?.judged;
}

function isUnresolved(operation: TalosOperation): boolean {
  const { caRotation, keyRotation } = operation.status;
  if (judgedOf(operation))
    return (caRotation.workloads ?? []).some((each) => each.outcome !== 'Working' || each.hasOldCa);
  return awaitsOutcomes(operation) || Boolean(caRotation.staleWorkloads?.total || keyRotation?.signingSince);
}

async function readLog(
  { view, clock, machines, logPace, onActivity }: OutcomeContext,
  operations: readonly TalosOperation[],
): Promise<Requests | undefined> {
  const now = clock.now();
  if (logPace?.take('logs', operations, now) === false) return undefined;
  const unjudged = operations.filter((each) => judgedOf(each) !== 'Logs');
  const planes = machines.filter(({ role }) => role === 'controlplane');
  return readRequestLog({ session: view.session, clock, onActivity }, planes, {
    since: Math.min(now, ...unjudged.map((each) => switchOf(each, 'ca').from ?? now)) - LOOKBACK_MS,
    until: Math.max(...operations.map((each) => endOf(each))),
  });
}

function withOutcomes(
  operation: TalosOperation,
  states: readonly WorkloadState[],
  log: Requests | undefined,
  now: number,
): TalosOperation {
  const { status } = operation;
  const completedAt = Date.parse(status.completedAt ?? '');
  const workloads = worstFirst(states.map((state) => outcomeOf(state, { now, completedAt, log })));
  const isRead = log !== undefined && (!log.hasFailed || now - completedAt > RETRY_MS);
  const judged = isRead ? 'Logs' : (judgedOf(operation) ?? 'Pods');
  const workloadCheck = { ...status.caRotation.workloadCheck, judged } as const;
  return { ...operation, status: { ...status, caRotation: { ...status.caRotation, workloads, workloadCheck } } };
}

/**
 * Stores the outcomes. A failure is harmless, as for a user who may only read, because the next assessment repeats the
 * work.
 */
async function remember(
  { store, logPace, isOutdated }: OutcomeContext,
  before: TalosOperation,
  next: TalosOperation,
): Promise<void> {
  const { workloads, workloadCheck } = next.status.caRotation;
  if (!judgedOf(before)) logPace?.keep(next);
  if (isOutdated || before.metadata.finalizers.length > 0) return;
  const caRotation = {
    ...before.status.caRotation,
    workloadCheck,
    workloads: workloads?.slice(0, MAX_WORKLOAD_RECORDS),
  };
  if (isDeepStrictEqual(caRotation, before.status.caRotation)) return;
  const status = { ...before.status, caRotation };
  await (store.keepOutcomes?.(before, status) ?? store.updateOperation(before, { status })).catch(() => undefined);
}
