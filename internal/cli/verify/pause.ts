import { rolloutOf } from '../../../api/v1alpha1/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import { CALL_DEADLINE_MS } from '../../rotation/quiescence.ts';
import { type ClusterStore, StaleOperationError } from '../../store/index.ts';

const LOOK_MS = 20;

/**
 * Pauses or resumes a test rotation. A pause waits for the call in flight, because it would otherwise keep the engine
 * from storing the reply, which then counts as lost.
 */
export async function setPaused(
  store: Pick<ClusterStore, 'readOperation' | 'updateOperation'>,
  clock: Clock,
  name: string,
  paused: boolean,
): Promise<void> {
  const deadline = clock.monotonic() + CALL_DEADLINE_MS;
  for (;;) {
    const operation = await store.readOperation(name);
    if (operation === undefined || operation.spec.paused === paused) return;
    if (paused && operation.status.phase === 'Completed') return;
    if (paused && rolloutOf(operation.status).inFlight.length > 0 && clock.monotonic() < deadline) {
      await clock.sleep(LOOK_MS);
      continue;
    }
    try {
      await store.updateOperation(operation, { spec: { paused } });
      return;
    } catch (error) {
      if (!(error instanceof StaleOperationError)) throw error;
    }
  }
}
