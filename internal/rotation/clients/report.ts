import { type ClientStatus, MAX_NAMED_CLIENTS } from '../../../api/v1alpha1/clients.ts';
import type { Observation } from '../observation.ts';
import { lacksOnlyApidLog } from './limits.ts';

/** The clients that used an old or unknown credential after a rotation started. */
export interface OldCredentialUse {
  readonly total: number;
  readonly clients: ClientStatus[];
  readonly limits: readonly string[];
  /** Set if the logs do not cover the rotation from its start. */
  readonly isPartial?: boolean | undefined;
}

/** Stored results are recognized by this sentence, so it must not change. */
export const ERASED_BY_REBOOTS = "The rotation rebooted nodes, and a reboot erases apid's log.";

/**
 * Lists the clients that used an old or unknown credential after the rotation started; `undefined` if no log was read.
 * Clients that were first seen during the rotation come first.
 */
export function oldCredentialUse({
  clients,
  operation,
}: Pick<Observation, 'clients' | 'operation'>): OldCredentialUse | undefined {
  const summary = clients ?? operation.status.clients;
  if (summary === undefined) return undefined;
  const startedAt = operation.metadata.creationTimestamp;
  const used = summary.list
    .filter(({ lastOldUse = '' }) => lastOldUse >= startedAt)
    .sort((a, b) => Number(b.firstSeen >= startedAt) - Number(a.firstSeen >= startedAt));
  const { covered, limits } = summary;
  const isWhole = covered !== undefined && covered.from <= startedAt;
  const since = covered === undefined ? '' : ` They have no gaps from ${covered.from.slice(0, 19)}Z.`;
  const hasRebooted = Boolean(operation.status.caRotation.etcdRebootEndedAt);
  const why = covered && hasRebooted && lacksOnlyApidLog(limits, startedAt) ? ` ${ERASED_BY_REBOOTS}` : '';
  return {
    total: used.length,
    clients: used.slice(0, MAX_NAMED_CLIENTS),
    limits: isWhole ? limits : [`The logs do not cover the whole rotation.${since}${why}`, ...limits],
    ...(!isWhole && { isPartial: true }),
  };
}

/** Advice, after a leak, about an unfamiliar client that has used an old credential. */
export const AFTER_LEAK_ADVICE =
  'If you do not recognize a client or an addition, someone may have used the leaked secrets and read the new ones. Block their access and rotate again. If they could change anything, rebuild the cluster.';
