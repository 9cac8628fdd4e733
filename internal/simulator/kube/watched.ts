import type { World } from '../world.ts';
import { recordEvents } from './event-recorder.ts';
import { createHistory, type History } from './history.ts';

/** Returns the history of a simulated cluster. The first call creates it and starts recording Events. */
export function historyOf(world: World): History {
  const known = world.kubernetes.history;
  if (known !== undefined) return known;
  const history = createHistory(world);
  recordEvents(world, history);
  world.kubernetes.history = history;
  return history;
}
