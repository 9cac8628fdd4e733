import { expect, it } from 'vitest';
import { RotationPolicySpec } from '../../../api/v1alpha1/resources/index.ts';
import { findingsByCluster, policiesByCluster, policyOverview } from './policies.ts';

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

const overview = (policy, ...others) =>
  policyOverview(policy, (name) => name === 'prod', policiesByCluster([policy, ...others]));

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

it('promises no secret that an older policy rotates, and has the cluster ask for attention', () => {
  const metadata = { namespace: 'ichor', name: 'keys' };
  const older = { ...aPolicy({ certificateAuthorities: { targets: ['talos'] } }), metadata };
  const younger = aPolicy({ certificateAuthorities: {}, serviceAccount: {} }, { state: 'Rotating' });

  expect(overview(younger, older).schedules).toEqual([
    { targets: ['talos'], due: 'left to the older policy keys' },
    { targets: ['kubernetes'], due: '90d before expiry' },
    { targets: ['etcd-encryption'], due: 'left to the older policy keys' },
    { targets: ['service-account'], due: 'every 90d' },
  ]);
  expect(findingsByCluster([younger, older]).get('ichor/prod').policyProblems).toEqual([
    {
      name: 'pair',
      reason: 'PolicyConflict',
      message: 'only the older policy keys rotates the talos CA and etcd-encryption',
    },
  ]);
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
