import type { World } from '../../../../internal/simulator/world.ts';
import { type FaultPlan, never, type SimProcess } from '../faults.ts';
import type { ViewFaults } from './view-faults.ts';

/** Whose view is at fault. */
export interface Viewer {
  readonly world: World;
  readonly process: SimProcess;
  readonly faults: FaultPlan;
  readonly views: ViewFaults;
}

/** Lets virtual milliseconds pass; for ever where the process has died meanwhile. */
export async function delay({ world, process }: Viewer, ms: number): Promise<void> {
  await world.clock.sleep(ms);
  if (process.isDead) await never();
}

/** An answer of now that arrives shortly before the deadline. A refusal arrives at once. */
export async function slowly<T>(viewer: Viewer, answer: Promise<T>, deadlineMs: number): Promise<T> {
  const value = await answer;
  await delay(viewer, Math.round(deadlineMs * 0.9));
  return value;
}
