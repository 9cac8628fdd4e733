import type { Clock } from '../../../pkg/clock/index.ts';
import { hasTimeSyncTimeout } from '../../../pkg/machineconfig/index.ts';
import {
  isTalosError,
  recentControllerError,
  STAGED_UPGRADE,
  type TalosMachine,
  TIME_SERVERS,
  TIME_STATUS,
} from '../../../pkg/talos/index.ts';
import type { RebootRisks } from '../../rotation/node-disk.ts';
import { orAbsent } from './saved-config.ts';

/** Reads what would keep a node from coming back unchanged after a reboot. */
export type RebootRiskReader = (client: TalosMachine) => Promise<RebootRisks>;

/** How long to cache a time server check. Public servers limit frequent clients, and a failed query takes seconds. */
const REUSE_MS = { answered: 20_000, failed: 60_000 };

/** How far back to search Talos's log for a failed NTS query. It is longer than one failed attempt takes. */
const NTS_RETRY_MS = 60_000;

/** Creates a reader that remembers the answers of each node's time servers for a while. */
export function createRebootRiskReader(clock: Clock): RebootRiskReader {
  const checks = new Map<string, { readonly at: number; readonly failure: string | undefined }>();

  async function timeProblem(client: TalosMachine): Promise<string | undefined> {
    const status = await orAbsent(['unsupported'], client.get(TIME_STATUS));
    if (status === undefined || status.spec.syncDisabled) return undefined;
    const { servers = [], usesNts = false } = (await client.get(TIME_SERVERS))?.spec ?? {};
    const key = [client.name, ...servers].join(' ');
    let check = checks.get(key);
    if (check === undefined || clock.monotonic() - check.at >= REUSE_MS[check.failure ? 'failed' : 'answered']) {
      // NTP uses UDP, so one lost packet proves nothing.
      const ntp = (await queryServers(client, servers)) && (await queryServers(client, servers));
      const failure = ntp ?? (usesNts ? await ntsFailure(client) : undefined);
      check = { at: clock.monotonic(), failure };
      checks.set(key, check);
    }
    if (check.failure === undefined) return undefined;
    const { config } = await client.configuration('active');
    return hasTimeSyncTimeout(config.expose(), `the configuration of ${client.name}`) ? undefined : check.failure;
  }

  return async (client) => {
    const [upgrade, time] = await Promise.all([
      orAbsent(['unsupported'], client.get(STAGED_UPGRADE)),
      timeProblem(client),
    ]);
    return { stagedUpgrade: upgrade?.spec.image, timeProblem: time };
  };
}

/**
 * Detects failing Network Time Security (NTS) queries from the node's log. Talos's TimeCheck call sends plain NTP, so
 * it misses a failed NTS key exchange. Talos retries that exchange at once, and logs each failure.
 */
async function ntsFailure(client: TalosMachine): Promise<string | undefined> {
  const error = await orAbsent(
    ['unsupported', 'not-found'],
    recentControllerError(client, 'time.SyncController', NTS_RETRY_MS),
  );
  return error === 'time query error' ? 'its NTS queries fail; NTS needs TCP port 4460 as well' : undefined;
}

/** Why the first server failed, or `undefined` if any of them answers. */
async function queryServers(client: TalosMachine, servers: readonly string[]): Promise<string | undefined> {
  const failures = await Promise.all(servers.map((server) => queryServer(client, server)));
  return failures.includes(undefined) ? undefined : failures[0];
}

async function queryServer(client: TalosMachine, server: string): Promise<string | undefined> {
  try {
    await client.checkTimeServer(server);
    return undefined;
  } catch (error) {
    if (isTalosError(error, 'refused', 'timeout')) return `${server}: ${error.detail}`;
    throw error;
  }
}
