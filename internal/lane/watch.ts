import type { Clock } from '../../pkg/clock/index.ts';
import type { Machine, Readings } from './readings.ts';
import { createTally, type Tally, type Watched } from './tally.ts';

/** The options for watching a cluster. */
export interface WatchOptions {
  readonly machines: readonly Machine[];
  readonly readings: Readings;
  readonly clock: Clock;
  /** Ends the watch before the work has ended. */
  readonly interrupted?: AbortSignal | undefined;
  /** The interval between observations, in ms. Defaults to 1,000. */
  readonly everyMs?: number;
}

/**
 * Polls the cluster while `work` runs, reading everything concurrently each time. One observation ends before the work
 * begins, and one begins after it has ended. Values that cannot be read are not counted.
 */
export async function whileWatching<T>(
  options: WatchOptions,
  work: () => Promise<T>,
): Promise<{ readonly result: T; readonly watched: Watched }> {
  const { clock, everyMs = 1_000 } = options;
  const planes = options.machines.filter((machine) => machine.role === 'controlplane');
  const tally = createTally(planes.map((machine) => machine.name));
  const stopping = new AbortController();
  await look(options, planes, tally);
  const loop = (async () => {
    while (options.interrupted?.aborted !== true) {
      const isLast = stopping.signal.aborted;
      const begun = clock.monotonic();
      await look(options, planes, tally);
      if (isLast) return;
      // If an observation took longer than the interval, start the next one immediately.
      await clock.sleep(Math.max(0, everyMs - (clock.monotonic() - begun)), stopping.signal).catch(() => undefined);
    }
  })();
  let result: T;
  try {
    result = await work();
  } finally {
    stopping.abort();
    await loop;
  }
  return { result, watched: tally.watched() };
}

async function look(options: WatchOptions, planes: readonly Machine[], tally: Tally): Promise<void> {
  const { readings, machines, clock } = options;
  const [nodes, headers, extensions, metrics, boots, perPlane] = await Promise.all([
    attempt(() => readings.nodes()),
    attempt(() => readings.requestHeaderCas()),
    attempt(() => readings.extensionApis()),
    readings.nodeMetrics().then(
      (count) => (count === undefined ? 'absent' : 'answered'),
      () => 'failed' as const,
    ),
    Promise.all(
      machines.map(async (machine) => [machine.name, await attempt(() => readings.bootId(machine))] as const),
    ),
    Promise.all(
      planes.map(async (machine) => {
        const [members, trust, ready] = await Promise.all([
          attempt(() => readings.etcdMembers(machine)),
          attempt(() => readings.etcdTrustFile(machine)),
          attempt(() => readings.apiServerReady(machine)),
        ]);
        return { name: machine.name, members, trust, ready: ready === true };
      }),
    ),
  ]);
  tally.add({ at: clock.monotonic(), nodes, headers, extensions, metrics, boots, perPlane });
}

async function attempt<T>(read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch {
    return undefined;
  }
}
