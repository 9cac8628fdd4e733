import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { MEASURED } from '../simulator/index.ts';
import { labTiming } from './timing.ts';

describe('computing the simulated durations of a lab from its boot time', () => {
  it('returns the durations measured on real components for a realistic boot time of 13 seconds', () => {
    assert.deepEqual(labTiming(13), MEASURED);
  });

  it('halves the etcd start and pod eviction times when the boot time is halved', () => {
    const { boot, etcdStart, eviction } = labTiming(6.5);

    assert.deepEqual(
      [boot, etcdStart, eviction],
      [
        [5_000, 8_000],
        [1_500, 3_000],
        [500, 2_500],
      ],
    );
  });

  it('keeps a minimum shutdown time and polling pace when the boot time is very short', () => {
    const { shutdown, pace } = labTiming(0.5);

    assert.deepEqual([shutdown, pace], [[1_000, 1_000], 0.2]);
  });
});
