import { expect, it } from 'vitest';
import { aLane } from '../../../test/builders/lane.ts';
import { StaleOperationError } from '../../store/index.ts';
import { setPaused } from './pause.ts';

const at = (phase, inFlight = []) => ({ spec: { paused: false }, status: { phase, caRotation: { inFlight } } });

/** The indexes of the readings that a pause was written over. The first `stale` writes conflict. */
async function writes(readings, stale = 0) {
  const [left, written] = [[...readings], []];
  const store = {
    readOperation: async () => left.shift(),
    async updateOperation(operation) {
      if (written.push(readings.indexOf(operation)) <= stale) throw new StaleOperationError('r');
    },
  };
  await setPaused(store, aLane(async () => 0).context.clock, 'r', true);
  return written;
}

it('pauses between calls, also if the engine begins another meanwhile', async () => {
  const busy = at('InProgress', [{ machine: 'cp1' }]);

  expect(await writes([busy, at('InProgress'), busy, at('InProgress')], 1)).toEqual([1, 3]);
});

it('leaves a completed or removed operation alone', async () => {
  expect([await writes([at('Completed')]), await writes([])]).toEqual([[], []]);
});
