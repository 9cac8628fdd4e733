import type { World } from '../../../../internal/simulator/world.ts';
import { type FaultPlan, never, type SimProcess } from '../faults.ts';
import type { ViewFaults } from './view-faults.ts';

/** The process that receives the faulty responses. */
export interface Viewer {
  readonly world: World;
  readonly process: SimProcess;
  readonly faults: FaultPlan;
  readonly views: ViewFaults;
}

/** Waits for this many virtual milliseconds. Never resolves if the process dies in the meantime. */
export async function delay({ world, process }: Viewer, ms: number): Promise<void> {
  await world.clock.sleep(ms);
  if (process.isDead) await never();
}

/** Reads the answer now, and delivers it shortly before the deadline. A refusal is delivered at once. */
export async function slowly<T>(viewer: Viewer, answer: Promise<T>, deadlineMs: number): Promise<T> {
  const value = await answer;
  await delay(viewer, Math.round(deadlineMs * 0.9));
  return value;
}
