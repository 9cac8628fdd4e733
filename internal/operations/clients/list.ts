import type { ClientApi } from '../../../api/v1alpha1/clients.ts';
import { createActivityReader } from '../../engine/clients/reader.ts';
import { LOOKBACK_MS } from '../../engine/clients/watch.ts';
import type { Timeline } from '../../rotation/clients/classify.ts';
import { type Client, clientsOf } from '../../rotation/clients/clients.ts';
import { gapsOf, limitsOf } from '../../rotation/clients/limits.ts';
import type { Activity, Coverage } from '../../rotation/clients/model.ts';
import type { ClusterContext } from '../cluster-view.ts';

/** Who has used the cluster's APIs. Times are ISO 8601. */
export interface ClientList {
  /** Whether every log was read to its end. If not, clients may be missing. */
  readonly complete: boolean;
  readonly clients: readonly ListedClient[];
  readonly logs: readonly ListedLog[];
  /** What the logs cover and what they may have missed, one sentence each. */
  readonly limits: readonly string[];
  /** The limits that complete logs would not have. */
  readonly gaps: readonly string[];
}

export interface ListedClient extends Omit<Client, 'firstSeen' | 'lastSeen' | 'lastOldUse'> {
  readonly firstSeen: string;
  readonly lastSeen: string;
  readonly lastOldUse?: string | undefined;
}

export interface ListedLog extends Omit<Coverage, 'span'> {
  readonly from: string | null;
  readonly to: string | null;
}

export interface ClientQuery {
  /** Milliseconds since the epoch. Default: as far back as the logs go. */
  readonly since?: number | undefined;
  /** Also list Ichor and the cluster's components. */
  readonly includeOwn?: boolean | undefined;
  readonly apis?: readonly ClientApi[] | undefined;
  /** If set, each client is classified by its state in this rotation. */
  readonly timeline?: Timeline | undefined;
  /** Ends the reading. The result holds what was read until then. */
  readonly signal: AbortSignal;
}

/** Reads the audit log of every control plane and the apid log of every node. Errors: those of listing the nodes. */
export async function listClients(
  { view, clock }: Pick<ClusterContext, 'view' | 'clock'>,
  { since = 0, includeOwn, apis = ['kubernetes', 'talos'], timeline, signal }: ClientQuery,
): Promise<ClientList> {
  const readSince = timeline && timeline.startedAt - LOOKBACK_MS;
  const reader = createActivityReader({ session: view.session, clock, apis, since, readSince, includeOwn });
  return clientListOf(await reader.read(await view.machines(), signal), since, timeline);
}

/** The clients that a reading of the logs has found. */
export function clientListOf(activity: Activity, since: number, timeline: Timeline | undefined): ClientList {
  const coverage = activity.coverage.map(({ span, ...log }) => ({
    ...log,
    span: span && { from: Math.max(span.from, since), to: span.to },
  }));
  return {
    complete: activity.overflow === undefined && coverage.every(({ problem }) => problem === undefined),
    clients: clientsOf(activity, timeline).map((client) => ({
      ...client,
      firstSeen: iso(client.firstSeen),
      lastSeen: iso(client.lastSeen),
      lastOldUse: client.lastOldUse === undefined ? undefined : iso(client.lastOldUse),
    })),
    logs: coverage.map(({ span, ...log }) => ({
      ...log,
      from: span === undefined ? null : iso(span.from),
      to: span === undefined ? null : iso(span.to),
    })),
    limits: limitsOf({ coverage, overflow: activity.overflow }),
    gaps: gapsOf(activity),
  };
}

function iso(time: number): string {
  return new Date(time).toISOString();
}
