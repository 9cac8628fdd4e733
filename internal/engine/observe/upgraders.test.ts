import { expect, it } from 'vitest';
import { withoutStalled } from './upgraders.ts';

const running = (...jobs) => [{ name: 'tuppr', active: jobs, jobs, isSuspended: false }];

it('treats an upgrade Job as stalled half an hour after it was first seen', () => {
  const first = withoutStalled(undefined, running('Job a'), 0);
  const second = withoutStalled(first, running('Job a', 'Job b'), 1_799_000);
  const third = withoutStalled(second, running('Job a', 'Job b'), 1_800_000);

  expect(second.upgraders[0].jobs).toEqual(['Job a', 'Job b']);
  expect(third.upgraders[0]).toMatchObject({ active: ['Job a', 'Job b'], jobs: ['Job b'] });
});
