import type { Context } from './context.ts';

/**
 * The most batches into which the workers are split by default. Ichor reads every node before each batch. A fixed
 * number of batches keeps the calls linear in the node count.
 */
const BATCHES = 10;

/** How many workers get a configuration at once, after the canary. */
export function workerBatchSize({ observation, settings }: Pick<Context, 'observation' | 'settings'>): number {
  // A repair changes one node at a time, because nodes drift differently and a batch shares one change.
  if (observation.repair !== undefined) return 1;
  const workers = observation.machines.filter(({ role }) => role === 'worker').length;
  return observation.operation.spec.workerBatchSize ?? Math.max(settings.workersAtOnce, Math.ceil(workers / BATCHES));
}
