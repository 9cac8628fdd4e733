import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import { createActivityReader } from '../../engine/clients/reader.ts';
import { LOOKBACK_MS } from '../../engine/clients/watch.ts';
import type { Session } from '../../engine/session.ts';
import { surveyOf } from '../../engine/workloads/survey.ts';
import { stateOf, timelineOf } from '../../rotation/clients/classify.ts';
import type { Activity, Use } from '../../rotation/clients/model.ts';
import { printable } from '../../rotation/clients/printable.ts';
import { apisOf } from '../../rotation/clients/targets.ts';
import type { Observation } from '../../rotation/observation.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { type ClientList, clientListOf } from './list.ts';

const DAY_MS = 86_400_000;

/** How long a plan may spend on the last hour's logs. A file is read from its start, so the newest clients come last. */
const RECENT_MS = { usual: 120_000, leak: 60_000 };

/** Until when a plan also reads the rest of the day. */
const OLDER_MS = { usual: 3_000, thorough: 60_000 };

export interface PreviewOptions {
  readonly targets: readonly string[];
  /** Whether to spend more time on the logs for a more complete result. */
  readonly isThorough: boolean;
  readonly signal?: AbortSignal | undefined;
  /** The cluster's earlier operations. A client that one of them has cut off is left out. */
  readonly earlier?: readonly TalosOperation[];
}

/**
 * The clients of the last day that a rotation would cut off; `undefined` if it concerns none. The survey of workloads
 * uses the same reading. Never rejects.
 */
export async function previewClients(
  { view, clock }: Pick<ClusterContext, 'view' | 'clock'>,
  { machines, operation: { spec } }: Observation,
  { targets, isThorough, signal, earlier = [] }: PreviewOptions,
): Promise<ClientList | undefined> {
  const apis = apisOf(targets);
  if (apis.length === 0) return undefined;
  const isLeak = spec.rotation?.compromised === true;
  const deadline = AbortSignal.timeout(RECENT_MS[isLeak ? 'leak' : 'usual']);
  const olderMs = OLDER_MS[isThorough || isLeak || spec.waitForClientsSeconds ? 'thorough' : 'usual'];
  const [since, recentSince] = [clock.now() - DAY_MS, clock.now() - LOOKBACK_MS];
  const survey = surveyOf(view.session);
  const reader = createActivityReader({
    session: withoutSilentNodes(view.session, machines),
    clock,
    apis,
    since,
    backfill: { before: recentSince, signal: AbortSignal.timeout(olderMs) },
    onRequest: (request) => survey.callers.add(request),
  });
  try {
    const activity = await reader.read(await view.machines(), AbortSignal.any([deadline, signal ?? deadline]));
    survey.adoptLogs(activity.coverage, recentSince);
    const uses = activity.uses.filter((use) => !earlier.some((operation) => wasCutOff(use, activity, operation)));
    const list = clientListOf({ ...activity, uses }, since, {
      targets,
      startedAt: Number.POSITIVE_INFINITY,
      issued: new Set(),
    });
    return { ...list, clients: list.clients.filter(({ state }) => state !== undefined) };
  } catch (error) {
    const limit = `The logs could not be read, so the clients are unknown: ${printable(messageOf(error))}`;
    return { complete: false, clients: [], logs: [], limits: [limit], gaps: [limit] };
  }
}

/** Whether this completed operation invalidated a credential, and no request with it has succeeded since. */
function wasCutOff(use: Use, { credentials }: Activity, operation: TalosOperation): boolean {
  const { phase, completedAt = '' } = operation.status;
  const isEarlier = phase === 'Completed' && use.lastSeen < Date.parse(completedAt);
  return isEarlier && stateOf(use, credentials, timelineOf(operation)) === 'old';
}

/** The plan has already waited for the nodes that do not answer, so their logs fail at once. */
function withoutSilentNodes(session: Session, machines: Observation['machines']): Pick<Session, 'talos'> {
  return {
    talos(node, work) {
      const seen = machines.find(({ name }) => name === node.name)?.talos;
      return seen?.known === false ? Promise.reject(new Error(seen.message)) : session.talos(node, work);
    },
  };
}
