import type { ClientStatus, ClientsStatus } from '../../../api/v1alpha1/clients.ts';
import { type OperationStage, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { type Decision, SETTLE_RECHECK_MS, waitFor } from '../decision.ts';
import type { Observation } from '../observation.ts';
import { isWaived } from './model.ts';
import { clientTargets } from './targets.ts';

/** How long the result of reading the logs can be relied on. */
const STALE_MS = 300_000;

const NAMES_IN_MESSAGE = 3;

type Input = Pick<Observation, 'operation' | 'clients' | 'now' | 'watchedSince'>;

/**
 * Delays the next stage until the logs show a quiet period: no use of a credential that is old, or may be.
 * Dropping ends every old credential. Issuing already cuts off an old talosconfig or kubeconfig, because it doesn't
 * trust the new server certificates, and such a client then leaves no trace in the logs.
 */
export function awaitClients(observation: Input, next: OperationStage): Decision | undefined {
  const { operation } = observation;
  const isCutOff = clientTargets(targetsOfOperation(operation)).some(
    ({ isServerCa }) => next === 'Dropping' || (next === 'Issuing' && isServerCa),
  );
  if (!isCutOff || !operation.spec.waitForClientsSeconds) return undefined;
  const message = obstacle(observation, next, operation.spec.waitForClientsSeconds * 1_000);
  return message === undefined ? undefined : waitFor({ reason: 'AwaitingClients', message }, SETTLE_RECHECK_MS);
}

function obstacle(observation: Input, next: OperationStage, quietMs: number): string | undefined {
  const { operation, now, watchedSince } = observation;
  const summary = observation.clients ?? operation.status.clients;
  if (summary?.covered === undefined) return unread(summary);
  const to = Date.parse(summary.covered.to);
  const leftAfter = (time: string | undefined): number => (time === undefined ? 0 : Date.parse(time) + quietMs - to);
  const active = summary.list.filter(
    (client) =>
      leftAfter(client.lastOldUse) > 0 &&
      // Wait for token users only before Dropping, because they cannot get a new token before Issuing.
      (next === 'Dropping' || hasCertificate(client)) &&
      !isWaived(client.name, operation.spec.waivedClients),
  );
  const leftMs = Math.max(
    leftAfter(summary.covered.from),
    leftAfter(summary.unlistedUseAt),
    active.reduce((most, client) => Math.max(most, leftAfter(client.lastOldUse)), 0),
  );
  const left = `at least ${Math.ceil(leftMs / 1_000)} s before ${next}`;
  if (active.length > 0) return `waiting for clients that recently used an old credential: ${namesOf(active)}; ${left}`;
  if (leftAfter(summary.unlistedUseAt) > 0) return `there are too many clients to tell which have switched; ${left}`;
  if (leftMs > 0) return `the logs do not cover the whole quiet period yet; ${left}`;
  return to < watchedSince || now - to > STALE_MS ? unread(summary) : undefined;
}

function hasCertificate({ credential }: ClientStatus): boolean {
  return credential === 'certificate' || credential === 'unknown';
}

function unread(summary: ClientsStatus | undefined): string {
  const problem = summary?.problem;
  return problem === undefined
    ? 'reading the logs to see which clients have switched'
    : `cannot tell which clients have switched. ${problem}`;
}

function namesOf(clients: readonly ClientStatus[]): string {
  const names = clients.map(({ name }) => name).sort();
  const more = names.length - NAMES_IN_MESSAGE;
  return `${names.slice(0, NAMES_IN_MESSAGE).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
