import type { Clock } from '../../../pkg/clock/index.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { ListedMachine } from '../machines.ts';

/** Observes a worker that the operation does not depend on. */
export type SparingReader = (
  machine: ListedMachine,
  read: () => Promise<MachineObservation>,
) => Promise<MachineObservation>;

/** A failed read of a worker counts as a timeout if it took at least this long. */
const SLOW_MS = 1_000;
const RETRY_MS = 30_000;

/**
 * Creates a reader that retries a timed-out worker only twice a minute, or at once when its Node is Ready again or its
 * cordon changes. Otherwise every observation would wait for a connection timeout on every route to it.
 */
export function createSparingReader(clock: Pick<Clock, 'monotonic'>): SparingReader {
  const failures = new Map<
    string,
    {
      readonly at: number;
      readonly seen: MachineObservation;
      readonly wasReady: boolean;
      readonly cordonedBy: string | undefined;
    }
  >();
  return async ({ name, node }, read) => {
    const last = failures.get(name);
    const startedAt = clock.monotonic();
    const isReady = node?.ready === 'True';
    const cordonedBy = node?.cordonedBy;
    const isSame = last !== undefined && (last.wasReady || !isReady) && last.cordonedBy === cordonedBy;
    if (isSame && startedAt - last.at < RETRY_MS) return last.seen;
    const seen = await read();
    const at = clock.monotonic();
    if (!seen.talos.known && at - startedAt >= SLOW_MS) failures.set(name, { at, seen, wasReady: isReady, cordonedBy });
    else failures.delete(name);
    return seen;
  };
}
