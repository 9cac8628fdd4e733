import { expect, it, vi } from 'vitest';
import { shrink } from './shrink.ts';
import { travel } from './travel.ts';

// In this mock, a journey fails if a step has `to`. It fails the check `wanted` if it also loses the store, and the
// check `another` otherwise.
vi.mock('./travel.ts', () => ({
  async travel({ steps }) {
    const check = steps.some((step) => step.do === 'lose-store') ? 'wanted' : 'another';
    return { story: [], violation: steps.some(({ to }) => to) ? { check } : undefined };
  },
}));

it('shrinks a failing journey to the steps that reproduce the failure', async () => {
  const journey = {
    seed: 1,
    cluster: { controlPlanes: 3, workers: 2, version: '1.12.4', shape: 'legacy', past: 'aescbc' },
    steps: [{ do: 'backup' }, { do: 'rotate', to: 2, stop: 'hand-off' }, { do: 'lose-store' }, { do: 'repeat' }],
  };

  const small = await shrink(journey, await travel(journey));

  expect(small.journey).toEqual({
    seed: 1,
    cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
    steps: [{ do: 'rotate', to: 2 }, { do: 'lose-store' }],
  });
});
