import { describe, expect, it } from 'vitest';
import { RotationPolicySpec } from '../../api/v1alpha1/resources/index.ts';
import { aSeed, HOUR, PolicyWorld, START } from '../../test/builders/policy.ts';
import { conflictText, yieldedBy } from './rivals.ts';

const DAY = 24 * HOUR;
const OLDER = { name: 'older', isSuspended: false };

/** Runs a policy for two weeks, and returns the kinds of rotation that it started on cluster `name`. */
function startedBy(world: PolicyWorld, name = 'a'): string[] {
  const started = [];
  for (let day = 0; day <= 14; day++) {
    for (const action of world.step(day && DAY)) {
      const [kind, cluster] = action.split(' ');
      if (kind !== 'create') continue;
      if (cluster === name) started.push(world.status(name)?.current?.kind);
      world.complete(cluster);
    }
  }
  return [...new Set(started)].sort();
}

it('gives each secret to the oldest policy that lists it', () => {
  const aPolicy = (name, day, spec) => ({
    metadata: { name, creationTimestamp: `2026-03-0${day}T00:00:00Z` },
    spec: RotationPolicySpec.parse({ clusters: {}, ...spec }),
  });
  const all = [
    aPolicy('last', 3, { serviceAccount: {}, talosToken: {}, certificateAuthorities: { targets: ['talos', 'etcd'] } }),
    aPolicy('middle', 2, { serviceAccount: {}, talosToken: {} }),
    aPolicy('oldest', 1, { serviceAccount: {}, certificateAuthorities: {}, suspend: true }),
  ];

  const oldest = { name: 'oldest', isSuspended: true };

  expect(all.map((policy) => yieldedBy(policy, all))).toEqual([
    { talos: oldest, 'service-account': oldest, 'talos-token': { name: 'middle', isSuspended: false } },
    { 'service-account': oldest },
    {},
  ]);
  expect(conflictText(yieldedBy(all[1], all))).toBe(
    'nothing rotates service-account, because only the older policy oldest may, and it is suspended',
  );
});

describe('a policy that shares a secret with an older one', () => {
  const serviceAccount = { interval: '3d' };

  it('rotates its other secrets and clusters, and names the shared secret', () => {
    const [world, same] = [0, 1].map(() => new PolicyWorld({ serviceAccount }, ['a', 'b']));
    for (const each of [world, same]) each.cluster().yielded = { 'etcd-encryption': OLDER };
    const message = 'only the older policy older rotates etcd-encryption';

    expect([startedBy(world), startedBy(same, 'b')]).toEqual([
      ['serviceAccount'],
      ['etcdEncryption', 'serviceAccount'],
    ]);
    expect(world.status()).toMatchObject({ reason: 'PolicyConflict', message });
    expect(Date.parse(world.status()?.nextRun)).toBeGreaterThan(world.now);
    expect(world.policy.status?.conditions[0]).toMatchObject({
      status: 'False',
      reason: 'PolicyConflict',
      message: `a: ${message}`,
    });
  });

  it('takes the secret over when the older policy is gone', () => {
    const world = new PolicyWorld();
    world.cluster().yielded = { 'etcd-encryption': OLDER };
    expect([startedBy(world), world.status()?.nextRun]).toEqual([[], undefined]);

    world.cluster().yielded = {};

    expect([world.step(), world.policy.status?.conditions[0].status]).toEqual([['create a'], 'True']);
  });

  it('watches and rotates only the CAs that it does not share', () => {
    const world = new PolicyWorld({
      etcdEncryption: undefined,
      certificateAuthorities: { targets: ['talos', 'etcd'] },
    });
    world.cluster().yielded = { talos: OLDER };
    world.cluster().status.certificates = [
      { name: 'talos', fingerprint: 't', notBefore: START, notAfter: '2026-04-01T00:00:00Z' },
      { name: 'etcd', fingerprint: 'e', notBefore: START, notAfter: '2027-03-02T00:00:00Z' },
    ];

    expect([world.step(), world.step(275 * DAY)]).toEqual([[], ['create a']]);
    expect(world.cluster().operations[0].spec.caRotation.targets).toEqual(['etcd']);
  });

  it("does not take the older policy's rotation of another CA for its canary's turn", () => {
    const [older, world] = ['talos', 'etcd'].map((name) => {
      const spec = { certificateAuthorities: { targets: [name] }, rollout: { canary: 'canary' } };
      const each = new PolicyWorld({ etcdEncryption: undefined, ...spec }, ['a', 'canary']);
      each.cluster().status.certificates = [{ name, fingerprint: name, notBefore: START, notAfter: START }];
      return each;
    });
    older.step();
    older.complete('canary');
    const [operation] = older.cluster('canary').operations;
    world.cluster('canary').operations = [{ ...operation, metadata: { ...operation.metadata, annotations: {} } }];

    expect(world.step(2 * HOUR)).toEqual(['create canary']);
  });

  it("is not blocked when the older policy replaces its supplied key, and follows no pair's revision", () => {
    const supplied = new PolicyWorld({ serviceAccount, etcdEncryption: { keySecretRef: { name: 'mine' } } });
    const deterministic = { rootSecretRef: { name: 'root' }, replicationGroupID: 'group' };
    const pair = new PolicyWorld({ serviceAccount, etcdEncryption: { deterministic } });
    pair.cluster().side = { role: 'Standby', member: 'a' };
    pair.seeds = [aSeed(1)];

    for (const world of [supplied, pair]) {
      world.cluster().yielded = { 'etcd-encryption': OLDER };
      world.step();
      world.rotateManually();

      expect([startedBy(world), world.status()?.reason]).toEqual([['serviceAccount'], 'PolicyConflict']);
    }
  });
});
