import { expect, it } from 'vitest';
import { DEFAULT_SETTINGS } from '../context.ts';
import { plannedRestarts } from './estimate.ts';

const CA = { targets: ['kubernetes'], ca: { targets: [{ name: 'kubernetes' }], publishesRootCaBundle: true } };
const BOTH = { ...CA, targets: ['kubernetes', 'service-account'] };

/** Eleven workloads whose pod is replaced in a minute. One of them uses the API. */
function estimate(restartWorkloads, plan, more = {}) {
  const workloads = Array.from({ length: 11 }, (_, index) => ({
    ...{ owner: `apps/StatefulSet/app-${index}`, restartable: true, pods: 1, startMs: 52_000, goesDown: true },
    ...{ usesApi: index === 0 && 'role', mayBeSpared: index > 0, ...more },
  }));
  return plannedRestarts({ restartWorkloads }, DEFAULT_SETTINGS, plan, workloads);
}

it.each([
  ['workloads that go down take turns', 'Rolling', CA, {}, [11, 0, 0]],
  ['others overlap', 'Rolling', CA, { goesDown: false }, [6, 0, 0]],
  ['a rollout goes in batches', 'Rolling', CA, { goesDown: false, pods: 8, batches: 2 }, [12, 0, 0]],
  ['a new key needs a second round', 'Rolling', BOTH, {}, [11, 0, 11]],
  ['a leak moves it to Issuing', 'Rolling', { ...BOTH, compromised: true }, {}, [11, 11, 0]],
  ['Needed restarts few, and watches the tokens', 'Needed', BOTH, {}, [1, 0, 4]],
  ['System restarts no application', 'System', BOTH, {}, [0, 0, 0]],
])('estimates the restarts of each stage: %s', (_, policy, plan, more, minutes) => {
  expect(Object.values(estimate(policy, plan, more).times).map((ms) => ms / 60_000)).toEqual(minutes);
});

it('says what Needed would save, if anything', () => {
  expect(estimate('Rolling', CA).notes).toMatchObject([{ text: expect.stringMatching(/11 min.*up to 10 min/) }]);
  expect(estimate('Rolling', CA, { usesApi: 'role', mayBeSpared: false }).notes).toEqual([]);
});
