import type { Context } from './context.ts';

/** Every batch is preceded by a reading of every node, so a fixed number of batches keeps the calls linear. */
const BATCHES = 10;

/** How many workers get a configuration at once, after the canary. */
export function workerBatchSize({ observation, settings }: Pick<Context, 'observation' | 'settings'>): number {
  // Each node's drift is its own, and one apply carries one change.
  if (observation.repair !== undefined) return 1;
  const workers = observation.machines.filter(({ role }) => role === 'worker').length;
  return observation.operation.spec.workerBatchSize ?? Math.max(settings.workersAtOnce, Math.ceil(workers / BATCHES));
}
