import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { HOUR, PolicyWorld, START } from '../../test/builders/policy.ts';

const WEEK = 168 * HOUR;

function adopted(...parameters: ConstructorParameters<typeof PolicyWorld>): PolicyWorld {
  const world = new PolicyWorld(...parameters);
  expect(world.step()).toEqual([]);
  return world;
}

describe('a scheduled RotationPolicy', () => {
  it('does not rotate a newly adopted cluster until the default interval of 168 hours has passed', () => {
    const world = adopted();

    expect(world.status()).toMatchObject({ state: 'UpToDate', revision: 0, nextRun: '2026-03-09T00:00:00.000Z' });
    expect([world.step(WEEK - 1), world.step(1)]).toEqual([[], ['create a']]);
  });

  it('counts the first interval from the last rotation in the history of a newly adopted cluster', () => {
    const world = new PolicyWorld();
    const at = new Date(Date.parse(START) - 100 * HOUR).toISOString();
    world.cluster().status = { ...world.cluster().status, rotated: [{ name: 'etcd-encryption', fingerprint: '', at }] };

    expect([world.step(), world.step(68 * HOUR - 1), world.step(1)]).toEqual([[], [], ['create a']]);
  });

  it('rotates immediately if the encryption settings of the cluster differ from the policy', () => {
    const world = new PolicyWorld();
    world.cluster().matchesSettings = false;

    expect(world.step()).toEqual(['create a']);
  });

  it('leaves the restart policy unset, as a TalosOperation does', () => {
    expect(adopted().policy.spec.restartWorkloads).toBeUndefined();
  });

  it('starts only one rotation after many scheduled rotations were missed', () => {
    const world = adopted();

    expect(world.step(10 * WEEK)).toEqual(['create a']);
    world.complete();

    expect(world.step()).toEqual([]);
    expect(world.status()).toMatchObject({
      revision: 1,
      migration: { state: 'Success' },
      nextRun: '2026-05-18T00:00:00.000Z',
    });
  });

  it('rotates each join secret on its own interval', () => {
    const world = adopted({
      etcdEncryption: undefined,
      talosToken: { interval: '7d' },
      bootstrapToken: { interval: '10d' },
      clusterIdentity: { interval: '12d' },
    });
    const started = [];

    for (let day = 1; day <= 15; day++) {
      if (!world.step(24 * HOUR).includes('create a')) continue;
      started.push(`${day} ${world.status()?.current?.kind}`);
      world.complete();
    }

    expect(started).toEqual(['7 talosToken', '10 bootstrapToken', '12 clusterIdentity', '14 talosToken']);
  });

  it('restarts the interval after a manual rotation', () => {
    const world = adopted();
    const other = adopted({ etcdEncryption: { interval: '6d' } });
    other.step(6 * 24 * HOUR);
    other.complete();
    world.cluster().operations = other
      .cluster()
      .operations.map((each) => ({ ...each, metadata: { ...each.metadata, annotations: {} } }));

    expect(world.step(WEEK)).toEqual([]);
    expect(world.status()?.nextRun).toBe('2026-03-15T00:00:00.000Z');
  });

  it("creates no duplicate operation after a controller crash or the loss of the policy's status", () => {
    const world = adopted();
    world.step(WEEK, { crash: true });
    world.step();
    world.policy = { ...world.policy, status: undefined };

    expect(world.step()).toEqual([]);
    expect(world.cluster().operations.map(({ metadata }) => metadata.name)).toEqual(['a-etcd-t-1']);
    expect(world.status()?.current).toMatchObject({ operation: 'a-etcd-t-1', revision: 1 });
  });

  it('reports Blocked and keeps retrying if the TalosOperation for a due rotation cannot be created', () => {
    const world = adopted();
    world.step(WEEK, { crash: true });
    world.failure = 'exceeded quota';

    expect(world.step(2 * HOUR, { crash: true })).toEqual(['create a']);
    expect(world.status()).toMatchObject({ state: 'Blocked', message: 'a-etcd-t-1 was not created: exceeded quota' });
    world.edit({ suspend: true });
    expect([world.step(), world.status()?.reason]).toEqual([[], 'Suspended']);
  });

  it('starts a rotation only in a maintenance window in the configured time zone, also when summer time begins', () => {
    const world = adopted({
      etcdEncryption: { interval: '27d' },
      windows: [{ schedule: '0 4 * * SUN', duration: '2h' }],
      timeZone: 'Europe/Berlin',
    });
    const at = (time: string): string[] => world.step(Date.parse(time) - world.now);

    expect(world.status()?.nextRun).toBe('2026-03-29T02:00:00.000Z');
    expect([at('2026-03-29T01:59:59Z'), at('2026-03-29T04:00:00Z')]).toEqual([[], []]);
    expect(world.status()?.message).toBe('the next window opens at 2026-04-05T02:00:00.000Z');
    expect(at('2026-04-05T03:59:59Z')).toEqual(['create a']);
  });

  it.each<[string, (world: PolicyWorld) => unknown]>([
    ['Suspended', (world) => world.edit({ suspend: true })],
    ['ClusterNotReady', (world) => world.setReady('a', 'False')],
    [
      'PolicyConflict',
      (world) => Object.assign(world.cluster(), { yielded: { 'etcd-encryption': { name: 'older' } } }),
    ],
  ])('starts no due rotation if suspended, in conflict, or the cluster is not Ready (%s)', (reason, arrange) => {
    const world = adopted();
    arrange(world);

    expect([world.step(WEEK), world.status()?.reason]).toEqual([[], reason]);
  });

  it('prunes completed operations down to historyLimit separately for each kind of rotation', () => {
    const world = adopted({ historyLimit: 2, serviceAccount: { interval: '1d' } });
    for (let run = 0; run < 4; run += 1) {
      world.step(WEEK);
      world.edit({ serviceAccount: undefined });
      world.complete();
    }

    expect(world.step()).toEqual(['prune a']);
    expect(world.cluster().operations.map(({ metadata }) => metadata.name)).toEqual([
      'a-sa-t-1',
      'a-etcd-t-3',
      'a-etcd-t-4',
    ]);
  });

  it.each([
    [{ maxAge: '30d' }, 30],
    [{ renewBefore: '65d' }, 300],
  ])('starts one CA rotation when CA age or expiry makes it due (%o: day %i)', (certificateAuthorities, day) => {
    const world = new PolicyWorld({ etcdEncryption: undefined, certificateAuthorities });
    world.cluster().status.certificates = [
      { name: 'talos', fingerprint: 'f', notBefore: START, notAfter: '2027-03-02T00:00:00Z' },
    ];

    expect([world.step(day * 24 * HOUR - 1), world.step(1)]).toEqual([[], ['create a']]);
    world.report('a', { stage: 'AwaitingCredentials', reason: 'AwaitingCredentials' });
    expect([world.step(WEEK), world.status()?.state]).toEqual([[], 'Rotating']);
    world.complete();
    expect(world.step()).toEqual([]);
  });

  it('promises no retry of an aborted rotation while it is suspended', () => {
    const world = adopted();
    world.step(WEEK);
    world.report('a', { stage: 'Accepting' });
    world.step();
    world.cluster().operations = [];
    world.policy.spec.suspend = true;

    expect([world.step(), world.status()]).toMatchObject([[], { reason: 'Suspended' }]);
    world.policy.spec.suspend = false;
    expect([world.step(), world.status()]).toMatchObject([[], { reason: 'OperationAborted' }]);
  });

  it.each([
    ['Accepting', { reason: 'OperationAborted', revision: 0 }, ['create a']],
    ['Rewriting', { reason: 'Scheduled', revision: 1 }, []],
  ] as const)(
    'retries a rotation whose operation was deleted before the point of no return, but not after (stage %s)',
    (stage, status, anHourLater) => {
      const world = adopted();
      world.step(WEEK);
      world.report('a', { stage });
      world.step();
      world.cluster().operations = [];

      expect(world.step()).toEqual([]);
      expect(world.status()).toMatchObject(status);
      expect(world.step(HOUR)).toEqual(anHourLater);
    },
  );
});

describe('a change to the encryption settings of a policy', () => {
  it.each([
    ['Accepting', ['retarget a'], []],
    ['Issuing', [], ['create a']],
  ] as const)(
    'joins a running rotation in the Accepting stage, but from Issuing on waits for it to end (%s: %j now, %j then)',
    (stage, atOnce, afterwards) => {
      const world = adopted();
      world.step(WEEK);
      world.report('a', { stage });
      world.settings = 'second';

      expect([world.step(), world.step()]).toEqual([atOnce, []]);
      world.complete();
      expect(world.step()).toEqual(afterwards);
    },
  );

  it('starts a rotation of a user-supplied key (keySecretRef), which the schedule alone never rotates', () => {
    const world = adopted({ etcdEncryption: { keySecretRef: { name: 'mine' } } });

    expect(world.step(10 * WEEK)).toEqual([]);
    world.settings = 'second';
    expect(world.step()).toEqual(['create a']);
  });

  it('is needed before the policy rotates a cluster whose user-supplied key was replaced by a manual rotation', () => {
    const world = new PolicyWorld({ etcdEncryption: { keySecretRef: { name: 'mine' } } });
    world.rotateManually();
    expect([world.step(), world.step(), world.status()?.state]).toEqual([[], [], 'UpToDate']);

    world.rotateManually('a', 'after-adoption');
    expect([world.step(), world.step(WEEK), world.status()?.reason]).toEqual([[], [], 'KeyReplaced']);
    world.settings = 'second';
    expect(world.step()).toEqual(['create a']);
    world.complete();
    expect([world.step(), world.status()?.state]).toEqual([[], 'UpToDate']);
  });

  it('is detected, and starts a rotation, when the KMS plugin reports a new key ID', () => {
    const world = adopted();
    world.cluster().kmsKeyChanged = true;

    expect(world.step()).toEqual(['create a']);
  });
});

describe('a policy for several clusters', () => {
  const names = ['a', 'b', 'c', 'canary'];
  const rollout = { canary: 'canary', soak: '2h', maxParallel: 2 };

  it.each([
    ['a follower', 'a', ['b', 'c', 'canary']],
    // The others' keys wait, because the canary cannot go first.
    ['the canary', 'canary', []],
  ])('skips the encryption key of %s whose export would not count', (_name, own, expected) => {
    const world = adopted({ rollout, talosToken: { interval: '7d' } }, names);
    world.cluster(own).exportProblem = 'no export';
    const rotated = (kind: string): string[] =>
      names.filter((name) => world.status(name)?.lastRuns.some((run) => run.kind === kind));

    world.step(WEEK, { crash: true });
    for (let round = 0; round < 12; round++)
      for (const action of world.step(3 * HOUR)) world.complete(action.split(' ')[1]);

    expect([rotated('etcdEncryption'), rotated('talosToken')]).toEqual([expected, names]);
    expect(world.policy.status?.conditions[0]).toMatchObject({ status: 'False', reason: 'ExportRequired' });
  });

  it('rotates the canary cluster first, and the rest maxParallel at a time once the canary has been Ready for the soak time', () => {
    const world = adopted({ rollout }, names);

    expect(world.step(WEEK)).toEqual(['create canary']);
    world.complete('canary');
    world.setReady('canary', 'False');
    expect(world.step(3 * HOUR)).toEqual([]);
    world.setReady('canary', 'True');
    expect([world.step(2 * HOUR - 1), world.step(1), world.step()]).toEqual([[], ['create a', 'create b'], []]);
    world.complete('b');
    expect(world.step()).toEqual(['create c']);
  });

  it.each([
    ['have not been judged', {}, undefined],
    ['cannot be judged yet', { isPending: true }, 'Pods'],
    ['include one that is down', { isFailing: true }, 'Pods'],
  ] as const)("holds the rollout while the canary's workloads %s", (_name, flags, judged) => {
    const world = adopted({ rollout }, names);
    const record = { owner: 'db/StatefulSet/queue', action: 'Restarted' };
    world.step(WEEK);
    world.complete('canary');
    const [{ status }] = world.cluster('canary').operations;
    status.stage = 'Done';
    Object.assign(status.caRotation, { workloads: [{ ...record, ...flags }], workloadCheck: { judged } });

    expect([world.step(3 * HOUR), world.status('a')?.reason]).toEqual([[], 'WaitingForCanary']);
    Object.assign(status.caRotation, { workloads: [record], workloadCheck: { judged: 'Pods' } });
    expect(world.step()).toEqual(['create a', 'create b']);
  });

  it('is not Ready while a workload fails on the canary, and soaks from the end of that failure', () => {
    const world = adopted({ rollout }, names);
    world.step(WEEK);
    world.complete('canary');
    const { status } = world.cluster('canary');
    status.findings = [{ kind: 'WorkloadFailing', message: 'queue is down' }];

    expect(world.step(3 * HOUR)).toEqual([]);
    expect(world.policy.status?.conditions[0]).toMatchObject({
      status: 'False',
      reason: 'RolloutStopped',
      message: 'on the canary canary, queue is down',
    });

    status.findings = [];
    status.conditions.push({
      type: 'WorkloadsFailing',
      status: 'False',
      lastTransitionTime: new Date(world.now).toISOString(),
    });
    expect([world.step(2 * HOUR - 1), world.policy.status?.conditions[0].status]).toEqual([[], 'True']);
    expect(world.step(1)).toEqual(['create a', 'create b']);
  });

  it.each([
    ['is blocked', 'Paused', 0],
    ['misses its progress deadline', 'InProgress', HOUR],
  ] as const)('postpones the remaining clusters for as long as one rotation %s', (_name, phase, afterMs) => {
    const world = adopted({ rollout: { maxParallel: 2 } }, ['a', 'b', 'c']);
    world.step(WEEK);
    world.report('a', { phase, reason: 'MachineUnknown' });
    world.complete('b');

    expect([world.step(afterMs), world.status('c')?.reason]).toEqual([[], 'RolloutStopped']);
    world.complete('a');
    expect(world.step()).toEqual(['create c']);
  });

  it.each([
    ['Rotating', { 10: 'RestartingWorkloads', 170: 'RestartingWorkloads' }],
    ['Rotating', { 10: 'AwaitingTokens', 170: 'ApiServerNotReady' }],
    ['Rotating', { 10: 'PausedByUser', 170: 'ApiServerNotReady' }],
    ['Blocked', { 10: 'RestartingWorkloads' }],
    ['Blocked', { 10: 'RestartingWorkloads', 20: 'ApiServerNotReady', 170: 'ApiServerNotReady' }],
  ])('is %s after three hours in one stage, with these reasons by minute: %o', (state, reasons) => {
    const world = adopted({}, ['a']);
    world.step(WEEK);
    const history = Object.entries(reasons).map(([minute, reason]) => ({
      time: new Date(world.now + Number(minute) * 60_000).toISOString(),
      reason,
    }));
    world.report('a', { history, reason: history.at(-1).reason });

    world.step(3 * HOUR);

    expect(world.status('a')?.state).toBe(state);
  });

  it.each([
    ['InProgress', ['create canary']],
    ['Paused', ['retarget a']],
  ] as const)(
    'applies edited settings to the canary first, unless a non-canary cluster has a blocked operation (phase %s)',
    (phase, actions) => {
      const world = adopted({ rollout }, ['a', 'canary']);
      world.step(WEEK);
      world.complete('canary');
      expect(world.step(2 * HOUR)).toEqual(['create a']);
      world.report('a', { stage: 'Accepting', phase });
      world.settings = 'second';

      expect(world.step()).toEqual(actions);
    },
  );

  it('rotates the canary first, ahead of its schedule, when only a non-canary cluster is due', () => {
    const world = new PolicyWorld({ rollout, certificateAuthorities: {} }, names);
    world.cluster('b').status.certificates = [
      { name: 'talos', fingerprint: 'f', notBefore: START, notAfter: '2026-04-01T00:00:00Z' },
    ];

    expect(world.step()).toEqual(['create canary']);
    world.complete('canary');
    expect(world.step(2 * HOUR)).toEqual(['create b']);
  });

  it('respects maxParallel, keeps the canary first and eventually rotates every cluster, even if the controller crashes', async () => {
    const steps = fc.array(fc.record({ crash: fc.boolean(), finishes: fc.subarray(names) }), {
      minLength: 120,
      maxLength: 120,
    });
    const property = fc.property(steps, (events) => {
      // The soak is longer than the interval, so the canary is always due again before the others.
      const world = adopted(
        { rollout: { ...rollout, progressDeadline: '30d' }, etcdEncryption: { interval: '1h' } },
        names,
      );
      const running = (): string[] =>
        names.flatMap((name) =>
          world
            .cluster(name)
            .operations.filter(({ status }) => status.phase !== 'Completed')
            .map(() => name),
        );
      const revisions = (): number[] => names.map((name) => world.status(name)?.revision ?? 0);
      for (const { crash, finishes } of events) {
        world.step(HOUR, { crash });
        expect(running().length).toBeLessThanOrEqual(2);
        expect(new Set(running()).size).toBe(running().length);
        expect(Math.max(...revisions())).toBe(world.status('canary')?.revision);
        for (const name of running().filter((each) => finishes.includes(each))) world.complete(name);
      }
      expect(Math.min(...revisions())).toBeGreaterThan(1);
    });
    await fc.assert(property, { seed: 1, numRuns: 10 });
  });
});

it.each<[string, ConstructorParameters<typeof PolicyWorld>[0]]>([
  ['spec.etcdEncryption.interval', { etcdEncryption: { interval: '0h0m' } }],
  ['spec.timeZone', { timeZone: 'Mars/Olympus' }],
  ['spec.windows[0].schedule', { windows: [{ schedule: 'on sundays', duration: '1h' }] }],
  ['spec.windows[0].schedule', { windows: [{ schedule: '0 0 30 2 *', duration: '1h' }] }],
  ['spec.windows[0].schedule', { windows: [{ schedule: '0 0 0 * * *', duration: '1h' }] }],
  ['spec.windows[0].schedule', { windows: [{ schedule: '2030-01-01T00:00:00', duration: '1h' }] }],
  ['spec.windows[0].duration', { windows: [{ schedule: '0 0 * * *', duration: '1s' }] }],
  ['spec.rollout.canary', { rollout: { canary: 'typo' } }],
  ['spec.etcdEncryption.kms', { etcdEncryption: { provider: 'kms' } }],
  ['spec.certificateAuthorities.renewBefore', { certificateAuthorities: { renewBefore: '4000d' } }],
])('a policy with an invalid %s (%j) reports InvalidPolicy and changes nothing', (field, spec) => {
  const world = adopted(spec);

  expect(world.step(WEEK)).toEqual([]);
  expect(world.policy.status?.conditions[0]).toMatchObject({
    status: 'False',
    reason: 'InvalidPolicy',
    message: expect.stringContaining(`${field}:`),
  });
});
