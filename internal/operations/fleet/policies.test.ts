import { expect, it } from 'vitest';
import { RotationPolicySpec } from '../../../api/v1alpha1/resources/index.ts';
import { findingsByCluster, policyOverview } from './policies.ts';

const NEXT = '2026-03-09T00:00:00.000Z';

function aPolicy(spec = {}, entry = {}) {
  return {
    metadata: { namespace: 'ichor', name: 'pair' },
    spec: RotationPolicySpec.parse({ clusters: { names: ['prod'] }, etcdEncryption: {}, ...spec }),
    status: {
      conditions: [],
      clusters: [{ name: 'prod', state: 'UpToDate', reason: 'Scheduled', nextRun: NEXT, lastRuns: [], ...entry }],
    },
  };
}

const overview = (policy) => policyOverview(policy, (name) => name === 'prod');

it.each([
  [false, NEXT],
  [true, undefined],
])('shows a next run only for a policy that starts it (suspend: %s)', (suspend, expected) => {
  const policy = aPolicy({ suspend });

  expect(overview(policy).clusters[0].nextRunAt).toBe(expected);
  expect(findingsByCluster([policy]).get('ichor/prod').nextRunAt).toBe(expected);
});

it('shows no next run for a missing cluster', () => {
  expect(overview(aPolicy({}, { name: 'porod' })).clusters[0].nextRunAt).toBeUndefined();
});

it('names a missing cluster beside one that exists', () => {
  expect(overview(aPolicy()).problem).toBe('');
  expect(overview(aPolicy({ clusters: { names: ['prod', 'porod'] } })).problem).toMatch(/does not exist: porod$/);
});

it.each([
  [{}, 'Prepared', /^$/, false],
  [{}, 'Unknown', /has not reported/, true],
  [{ suspend: true }, 'Unknown', /suspended/, false],
])('says why a revision cannot be approved (%j, Standby %s)', (spec, standby, refusal, mayForce) => {
  const pair = { role: 'Active', phase: 'WaitingApproval', revision: 4, checkValue: 'abc', standby };

  const { pendingApproval } = overview(aPolicy(spec, { state: 'Waiting', pair })).clusters[0];

  expect(pendingApproval.refusal).toMatch(refusal);
  expect(pendingApproval.force?.commands).toEqual(
    mayForce ? ['ichor policy approve pair -n ichor --revision 4 --force'] : undefined,
  );
});

it('needs attention while an older policy has one of its clusters', () => {
  const entry = { state: 'Waiting', reason: 'PolicyConflict', message: 'the older policy keys also selects it' };

  expect(overview(aPolicy({}, entry))).toMatchObject({
    problemReason: 'PolicyConflict',
    problem: 'prod: the older policy keys also selects it',
    advice: expect.stringContaining('Remove the cluster from one of them'),
  });
});

it.each([
  ['Prepared', {}, NEXT],
  ['Unknown', {}, NEXT],
  ['Unknown', { replacesLeakedKey: true }, undefined],
  ['NotPrepared', {}, undefined],
])('gives the time of an approval only if the timer will approve (Standby %s, %j)', (standby, more, expected) => {
  const pair = { role: 'Active', phase: 'WaitingApproval', revision: 4, checkValue: 'abc', standby, ...more };

  const { pendingApproval } = overview(aPolicy({}, { state: 'Waiting', pair, current: { approveAt: NEXT } }))
    .clusters[0];

  expect(pendingApproval.approvesAt).toBe(expected);
  expect(pendingApproval.refusal.includes('The timed approval waits')).toBe(expected === undefined);
});
