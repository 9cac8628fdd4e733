import type { EngineStore } from '../../engine/index.ts';
import { readingOf } from '../../engine/unknown.ts';
import {
  type StorageCosts,
  type StorageFindings,
  storageCosts,
  storageWork,
} from '../../rotation/keys/storage-work.ts';
import type { Observation } from '../../rotation/observation.ts';
import type { Plan } from '../../rotation/plan.ts';
import type { RestartTimes } from '../../rotation/workloads/estimate.ts';
import type { ClusterContext } from '../cluster-view.ts';

/** What the distance and the data add to a rotation of an empty cluster next door. */
export interface Estimate {
  /** What the latency adds to each restart of an API server, and to each reboot. */
  readonly stepDelayMs: number;
  /** What the plan found in etcd. */
  readonly storage: StorageFindings | undefined;
  readonly costs: StorageCosts | undefined;
  /** What the wait for pods to reread `ca.crt` adds. */
  readonly rereadMs?: number;
  /** What moving the workloads, and waiting for them, adds to each reboot. */
  readonly drainMs?: number;
  readonly restartTimes?: RestartTimes;
  readonly addedMs: number;
  /** The bytes of the snapshots, the plan's included, and of the rewrites and observations. 0 without a scan. */
  readonly transferBytes: number;
}

/** The calls that follow one another around one step. Fitted to two rotations of real Talos from 80 ms away. */
const ROUND_TRIPS_PER_STEP = 200;
/** What is read about one node around one step. On real Talos, 21 steps on four nodes read 113 MB. */
const OBSERVED_BYTES = 1_300_000;
/** The usual durations already include a round trip of up to this long. */
const NEAR_MS = 15;
/** The speed of a scan from inside the cluster. */
const NEAR_BYTES_PER_MS = 20_000;
const PRECISION_MS = 10_000;

/** Estimates from the plan's own scan of etcd, and from the round trip to a node. */
export async function estimateFor(
  cluster: ClusterContext,
  { keys, apiServerRestarts, reboots }: Plan,
  observation: Observation,
  storage: StorageFindings | undefined,
): Promise<Estimate> {
  // A controller inside the cluster does not use this host's link.
  const store: EngineStore = cluster.store;
  const isInside = store.isInside?.() === true;
  const roundTripMs = isInside ? 0 : await roundTripOf(cluster, observation);
  const stepDelayMs = roundTripMs * ROUND_TRIPS_PER_STEP;
  const { rewrite, purgeHistory } = observation.operation.spec.keyRotation ?? {};
  const measured = storage?.measured;
  const scanned = measured && isInside ? { ...measured, scanMs: measured.databaseBytes / NEAR_BYTES_PER_MS } : measured;
  const rewrites = keys?.encryption?.rewrites ?? 0;
  const costs = scanned && storageCosts(scanned, { roundTripMs, rewrites, perSecond: rewrite?.perSecond });
  const purged = purgeHistory ? (keys?.controlPlanes.length ?? 0) : 0;
  const { scans, passes } = storageWork({ rewrites, purged });
  const { scanMs = 0, scanBytes = 0, passMs = 0, passBytes = 0 } = costs ?? {};
  const steps = apiServerRestarts + reboots.atLeast;
  const laterBytes = scans * scanBytes + passes * passBytes + steps * observation.machines.length * OBSERVED_BYTES;
  const addedMs = steps * stepDelayMs + scans * scanMs + passes * passMs;
  return {
    stepDelayMs,
    storage,
    costs,
    addedMs: Math.floor(addedMs / PRECISION_MS) * PRECISION_MS,
    transferBytes: scanned ? Math.round(scanned.databaseBytes + laterBytes) : 0,
  };
}

/** Adds an estimate to the durations in a plan. */
export function withEstimate<T extends Plan>(plan: T, { addedMs, transferBytes }: Estimate): T {
  const { ca, keys } = plan;
  return {
    ...plan,
    aboutMs: plan.aboutMs + addedMs,
    ...(ca && !keys && { ca: { ...ca, aboutMs: ca.aboutMs + addedMs } }),
    ...(keys && { keys: { ...keys, aboutMs: keys.aboutMs + addedMs, transferBytes } }),
  };
}

/** The fastest of three calls. It is 0 for a node nearby, or if none answers. */
async function roundTripOf({ view, clock }: ClusterContext, { machines }: Observation): Promise<number> {
  const node = machines.find(({ role, talos }) => role === 'controlplane' && talos.known);
  if (node === undefined) return 0;
  const times: number[] = [];
  while (times.length < 3) {
    const startedAt = clock.monotonic();
    const { known } = await readingOf(() => view.session.talos(node, (client) => client.version()));
    const ms = clock.monotonic() - startedAt;
    if (!known || ms < NEAR_MS) return 0;
    times.push(ms);
  }
  return Math.min(...times);
}
