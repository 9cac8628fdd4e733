import { describe, expect, it } from 'vitest';
import { REQUEST_ANNOTATION } from '../../api/v1alpha1/resources/index.ts';
import { aSeed, CHECK_VALUE, HOUR, PolicyWorld, START } from '../../test/builders/policy.ts';

const leak = (revision, more = {}) => ({
  target: 'etcd-encryption',
  fingerprint: `key-${revision}`,
  operation: 'leak',
  listedAt: START,
  ...more,
});
const keyOf = (revision) => `secretbox:r${revision}-01234567 ${revision}`;
const keys = (writes, ...reads) => ({ writes: [keyOf(writes)], reads: [writes, ...reads].map(keyOf) });
const seed = (revision, fields) => ({ ...aSeed(revision), bundle: { ...aSeed(revision).bundle, ...fields } });
const ready = (world) => world.policy.status.conditions.find(({ type }) => type === 'Ready').reason;

function member(role, activationPolicy = 'manual') {
  const deterministic = { rootSecretRef: { name: 'root' }, replicationGroupID: 'group', activationPolicy };
  const windows = [{ schedule: '0 0 2 3 *', duration: '1m' }];
  const world = new PolicyWorld({ etcdEncryption: { deterministic }, windows });
  Object.assign(world.cluster(), { side: { role, member: 'a-1' }, matchesSettings: undefined });
  return world;
}

function peerSays(world, fields) {
  const role = world.cluster().side.role === 'Active' ? 'Standby' : 'Active';
  const report = { member: 'b-1', role, activeRevision: 1, revision: 1, phase: 'Active', checkValue: CHECK_VALUE };
  world.reports = [{ ...report, changedAt: START, ...fields }];
}

/** Builds a cluster of a pair that has rolled out the first shared key. Its only maintenance window has closed. */
function atRevisionOne(role, activationPolicy?) {
  const world = member(role, activationPolicy);
  world.seeds = [aSeed(1)];
  world.step();
  world.complete();
  peerSays(world, {});
  expect(world.step()).toEqual([]);
  return world;
}

function load(world) {
  world.report('a', { stage: 'Accepting', reason: 'WaitingApproval' });
  return world.step();
}

/** Builds a cluster of a pair that encrypts with the first shared key and has loaded the second for decryption. */
function withPendingRevision(role) {
  const world = atRevisionOne(role);
  world.seeds.push(aSeed(2));
  expect([world.step(), load(world)]).toEqual([['create a'], []]);
  return world;
}

describe('the Active side of a pair', () => {
  it.each([
    ['its own list of leaked secrets', (world) => Object.assign(world.cluster(), { leaked: [leak(1)] })],
    ["the Standby's report", (world) => peerSays(world, { leaked: [leak(1)] })],
  ])('issues one new key revision and drops the old keys when a leaked key appears in %s', (_where, tell) => {
    const world = atRevisionOne('Active');
    tell(world);

    expect([world.step(), world.step()]).toEqual([['create-seed a'], ['create a']]);
    expect(world.seeds.at(-1).bundle).toMatchObject({ revision: 2, leaked: [leak(1)] });
    expect(world.targets.at(-1).dropsOldKeys).toBe(true);
    world.complete();
    expect([world.step(), world.status().state]).toEqual([[], 'UpToDate']);
  });

  it('replaces a leaked key although an etcd member or API server is unhealthy', () => {
    const world = atRevisionOne('Active');
    world.setReady('a', 'False', 'ControlPlaneUnhealthy');
    peerSays(world, { leaked: [leak(1)] });

    expect([world.step(), world.step()]).toEqual([['create-seed a'], ['create a']]);
  });

  it('issues no new key revision when only a join secret has leaked', () => {
    const world = atRevisionOne('Active');
    world.cluster().leaked = [leak(1, { target: 'talos-token' })];

    expect(world.step()).toEqual([]);
  });

  it('withdraws a pending key revision after a leak, even an approved one, and lists that key as leaked', () => {
    const world = withPendingRevision('Active');
    world.policy.metadata.annotations = { 'ichor.maesh.dev/approve': CHECK_VALUE };
    peerSays(world, { revision: 2, phase: 'Prepared', leaked: [leak(1)] });

    expect([world.step(), world.step(), world.step()]).toEqual([['withdraw a'], ['create-seed a'], ['create a']]);
    expect(world.seeds.at(-1).bundle).toMatchObject({ revision: 3, follows: 1, leaked: [leak(1), leak(2)] });
  });

  it('finishes rolling out a leaked key that is already in use, and then issues a new key revision', () => {
    const world = withPendingRevision('Active');
    world.policy.metadata.annotations = { 'ichor.maesh.dev/approve': CHECK_VALUE };
    expect(world.step()).toEqual(['approve a']);
    world.cluster().leaked = [leak(1), leak(2)];

    expect(world.step()).toEqual([]);
    world.complete();
    expect([world.step(), world.seeds.at(-1).bundle.follows]).toEqual([['create-seed a'], 2]);
  });

  it('requires manual approval of the new key after a leak if the Standby has not reported', () => {
    const world = atRevisionOne('Active', 'timed-approval');
    world.reports = [];
    world.cluster().leaked = [leak(1)];
    world.step();
    world.step();

    expect([load(world), world.step(HOUR)]).toEqual([[], []]);
    world.policy.metadata.annotations = { 'ichor.maesh.dev/approve': CHECK_VALUE };
    expect(world.step()).toEqual(['approve a']);
  });

  it("issues no key revision after the pair's root secret has leaked, until that secret is replaced", () => {
    const world = atRevisionOne('Active');
    world.cluster().leaked = [leak(1, { withRoot: true })];

    expect([world.step(), world.status().reason]).toEqual([[], 'RootLeaked']);
    world.seeds = [{ ...aSeed(1, 'ffffffffffffffff'), keyFingerprint: 'from the new root' }];
    expect(world.step()).toEqual(['create-seed a']);
  });

  it("drops the old encryption keys in the first key revision after the pair's root secret is replaced", () => {
    const world = atRevisionOne('Active');
    world.seeds = [aSeed(1, 'ffffffffffffffff'), aSeed(2)];

    expect([world.step(), world.targets.at(-1).dropsOldKeys]).toEqual([['create a'], true]);
  });

  it('issues exactly one key revision when a user requests it by annotation, and keeps the old encryption keys', () => {
    const world = atRevisionOne('Active');
    world.policy.metadata.annotations = { [REQUEST_ANNOTATION]: '2' };

    expect([world.step(), world.step(), world.targets.at(-1).dropsOldKeys]).toEqual([
      ['create-seed a'],
      ['create a'],
      false,
    ]);
    world.complete();
    expect(world.step()).toEqual([]);
  });

  it.each([
    [keys(4, 3), { revision: 5, follows: 4 }],
    [keys(4, 5), { revision: 6, follows: 4 }],
  ])(
    'numbers its next key revision after the highest one on its nodes when the management cluster has been rebuilt',
    (held, issued) => {
      const world = member('Active');
      world.cluster().keys = held;

      expect(world.step()).toEqual(['create-seed a']);
      expect(world.seeds.map(({ bundle }) => bundle)).toMatchObject([issued]);
    },
  );
});

describe('the Standby side of a pair', () => {
  it('waits for the next key revision instead of restoring a leaked shared key that a manual rotation replaced', () => {
    const world = atRevisionOne('Standby');
    world.rotateManually();
    world.cluster().leaked = [leak(1)];

    expect([world.step(HOUR), world.status().reason, ready(world)]).toEqual([[], 'KeyLeaked', 'RolloutStopped']);
    world.seeds.push(seed(2, { leaked: [leak(1)] }));
    expect(world.step()).toEqual(['create a']);
    expect(world.targets.at(-1)).toMatchObject({ run: { revision: 2 }, dropsOldKeys: true });
  });

  it('does not activate a pending key that has leaked, and withdraws it once the Active skips that key revision', () => {
    const world = withPendingRevision('Standby');
    world.cluster().leaked = [leak(1), leak(2)];
    expect(world.step()).toEqual([]);
    world.seeds.push(seed(3, { follows: 1, leaked: [leak(1), leak(2)] }));
    peerSays(world, { activeRevision: 3, revision: 3 });

    expect([world.step(), world.step(), world.status().current.revision]).toEqual([['withdraw a'], ['create a'], 3]);
  });

  it('activates a pending key that the Active has encrypted with, even after the root secret is replaced', () => {
    const world = withPendingRevision('Standby');
    world.seeds = [aSeed(1, 'ffffffffffffffff'), aSeed(2, 'ffffffffffffffff'), seed(3, { leaked: [leak(2)] })];

    expect(world.step()).toEqual(['approve a']);
  });

  it.each([
    ['WaitingApproval', ['withdraw a']],
    ['Activating', []],
  ])(
    'aborts its pending key revision for a queued leak response, unless the Active uses that key (Active phase %s)',
    (phase, actions) => {
      const world = withPendingRevision('Standby');
      const [running] = world.cluster().operations;
      world.cluster().operations.push({
        metadata: { ...running.metadata, name: 'leak', annotations: {} },
        spec: { type: 'Rotation', rotation: { compromised: true } },
        status: { ...running.status, phase: 'Pending', reason: 'ForeignOperation', completedAt: undefined },
      });
      peerSays(world, { revision: 2, phase });

      expect(world.step()).toEqual(actions);
    },
  );
});

describe('a pair is Ready only if the Standby can read what the Active writes', () => {
  const manual = { writes: ['secretbox:key2 0'], reads: ['secretbox:key2 0'] };

  it.each([
    ['Active', keys(1), { keys: keys(1) }, 'Scheduled'],
    ['Active', keys(2, 1), { keys: keys(1, 2) }, 'Scheduled'],
    ['Active', keys(2, 1), { keys: keys(1) }, 'StandbyCannotRead'],
    ['Active', manual, { keys: keys(1) }, 'StandbyCannotRead'],
    ['Active', keys(1), { activeRevision: 0, revision: 0 }, 'StandbyCannotRead'],
    ['Active', keys(1), { activeRevision: 0, phase: 'Prepared' }, 'Scheduled'],
    ['Standby', keys(1), { keys: manual }, 'StandbyCannotRead'],
    ['Standby', manual, { keys: keys(1) }, 'StandbyCannotRead'],
  ])(
    "each side sets Ready by comparing its keys with its peer's (%s, keys %j, peer %j)",
    (role, own, report, reason) => {
      const world = atRevisionOne(role);
      world.cluster().keys = own;
      peerSays(world, report);

      world.step();

      expect(ready(world)).toBe(reason);
    },
  );
});
