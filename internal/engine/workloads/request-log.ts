import type { Clock } from '../../../pkg/clock/index.ts';
import { readServerMetrics } from '../../../pkg/kube/index.ts';
import { someNames } from '../../rotation/names.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { RequestLog } from '../../rotation/outcomes/request-log.ts';
import type { OnActivity } from '../activity.ts';
import type { Request } from '../clients/ledger.ts';
import { createActivityReader } from '../clients/reader.ts';
import { createWorkloadFilter } from '../clients/workload-lines.ts';
import { onOwnServer } from '../keys/own-server.ts';
import type { Session } from '../session.ts';
import { Callers } from './callers.ts';
import { surveyOf } from './survey.ts';
import { Uptime } from './uptime.ts';

/** Which requests to collect. Times are in ms since the epoch. */
export interface RequestQuery {
  readonly since: number;
  /** Of the requests after this time, only each program's latest are kept. */
  readonly until: number;
}

/** One reading of the audit logs. */
export interface Requests extends RequestLog {
  readonly callers: Callers;
}

const DEADLINE_MS = 45_000;

const DOING = 'reading the audit logs';
const REPORTED_BYTES = 1_000_000;

/** Reads the audit logs for the requests of pods. A log that cannot be read only makes the result incomplete. */
export async function readRequestLog(
  ports: { readonly session: Session; readonly clock: Clock; readonly onActivity?: OnActivity | undefined },
  planes: readonly MachineObservation[],
  query: RequestQuery,
): Promise<Requests> {
  const { since } = query;
  const callers = new Callers(query);
  // A status also surveys the workloads of a running operation, which must not download the logs again.
  const survey = surveyOf(ports.session);
  const uptime = new Uptime();
  function onRequest(request: Request): void {
    callers.add(request);
    survey.callers.add(request);
    uptime.add(request);
  }
  let [bytes, reported] = [0, 0];
  function onBytes(more: number): void {
    bytes += more;
    if (bytes - reported < REPORTED_BYTES) return;
    reported = bytes;
    ports.onActivity?.({ doing: DOING, bytes });
  }
  ports.onActivity?.({ doing: DOING });
  const reachable = planes.filter(({ talos }) => talos.known);
  const reader = createActivityReader({
    ...ports,
    apis: ['kubernetes'],
    since,
    onRequest,
    onBytes,
    createFilter: createWorkloadFilter,
  });
  const [{ coverage }, starts] = await Promise.all([
    reader.read(reachable, AbortSignal.timeout(DEADLINE_MS)),
    Promise.all(reachable.map((plane) => startOf(ports.session, plane))),
  ]);
  ports.onActivity?.(undefined);
  survey.adoptLogs(coverage, since);
  const startedAt = new Map(starts.flat());
  const cause = coverage.find(({ problem }) => problem !== undefined)?.problem;
  const failed = coverage.filter(({ problem }) => problem === cause).map(({ node }) => node);
  const hasFailed = startedAt.size < planes.length || cause !== undefined;
  if (!hasFailed) callers.noteCoverage(coverage);
  return {
    callers,
    startedAt,
    completeSince: callers.completeSince(planes),
    endsAt: callers.endsAt,
    ...uptime.since(since),
    hasFailed,
    problem: cause && `the audit log of ${someNames(failed)} is unread (${cause})`,
  };
}

async function startOf(session: Session, plane: MachineObservation): Promise<[string, number][]> {
  const metrics = await onOwnServer(session, plane, readServerMetrics).catch(() => undefined);
  // The start is rounded down to a second, in which the previous process may still have answered.
  return metrics?.startedAt === undefined ? [] : [[plane.name, (metrics.startedAt + 1) * 1_000]];
}
