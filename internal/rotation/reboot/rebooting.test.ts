import { describe, expect, it } from 'vitest';
import type { CaRotationStatus } from '../../../api/v1alpha1/index.ts';
import type { MachineOptions } from '../../../test/builders/machine.ts';
import {
  ago,
  anObservation,
  type ObservationOptions,
  wasTold,
  withoutSubject,
} from '../../../test/builders/rotation.ts';
import { DEFAULT_SETTINGS } from '../context.ts';
import { decide } from '../decide.ts';
import { reportText } from '../report-text.ts';

const OURS = { cordoned: true, cordonedByUs: true };
const GONE = {
  etcdRebooting: undefined,
  etcdRebootBootID: undefined,
  etcdRebootSince: undefined,
  guestStopSeconds: undefined,
  etcdDraining: undefined,
  drainStartedAt: undefined,
  drainCutoff: undefined,
  drainEvicted: undefined,
  drainTriedAt: undefined,
  drainProgressAt: undefined,
  drainPodsLeft: undefined,
  downForReboot: undefined,
  drainStall: undefined,
  etcdForfeited: undefined,
};
/** The status fields that are cleared once the node's storage is readmitted too. */
const BACK = { ...GONE, evacuation: undefined };

const REBOOTED = { ...BACK, drainAttempts: undefined };
const CORDONED = '; cp2 is cordoned, so pods that need it stay down';

/** `cp2` was asked to reboot this many seconds ago. By default, its boot ID is still `boot-1`. */
function asked(seconds: number, cp2: MachineOptions = {}, options: ObservationOptions = {}) {
  const status: Partial<CaRotationStatus> = {
    applied: ['cp1', 'cp2', 'cp3'].map((name) =>
      wasTold(name, 'Accepting', { bootID: name === 'cp1' ? 'boot-0' : 'boot-1' }),
    ),
    etcdRestarted: ['cp1'],
    etcdRebooting: 'cp2',
    etcdRebootBootID: 'boot-1',
    etcdRestartedAt: ago(seconds),
    etcdRebootSince: ago(seconds),
    etcdDraining: 'cp2',
    drainStartedAt: ago(seconds + 60),
    ...options.status,
  };
  const except = { cp2: { node: OURS, ...cp2 }, ...options.except };
  return anObservation({ targets: ['etcd'], ...options, except, status });
}

/** In Dropping, cp3 was replaced by an empty machine with its original config, so the other members reject its etcd. */
function leftBehind(except: ObservationOptions['except'] = {}): ObservationOptions {
  const cp3: MachineOptions = {
    stands: 'Before',
    runs: 'Before',
    apiServer: 'connection refused',
    talos: { etcdService: { running: false, healthy: false }, apiServers: [] },
  };
  const applied = ['cp1', 'cp2', 'cp3'].map((name) =>
    wasTold(name, 'Dropping', { bootID: name === 'cp1' ? 'boot-0' : 'boot-1' }),
  );
  return { stage: 'Dropping', status: { applied }, except: { cp3, ...except } };
}

const ANOTHER = { boot: 'boot-2', node: { ...OURS, bootId: 'boot-2' } };

/** The decision that follows the release of `cp2`, whose reboot stays in the status. */
function afterRelease(seconds: number, cp2: MachineOptions, options: ObservationOptions = {}) {
  const { effect, after } = decide(asked(seconds, { ...ANOTHER, ...cp2 }, options));
  expect(effect).toEqual({ kind: 'uncordon', machine: 'cp2' });
  expect(after).not.toHaveProperty('etcdRebooting');
  const status = { ...options.status, ...after };
  return decide(asked(seconds, { ...ANOTHER, ...cp2, node: { bootId: 'boot-2' } }, { ...options, status }));
}

describe('the rotation, while a control plane reboots,', () => {
  it('waits while the node is unreachable', () => {
    expect(decide(asked(30, { unknown: 'unreachable' }))).toEqual({
      kind: 'wait',
      reason: 'RebootingEtcd',
      message: 'cp2 is rebooting: cp2 (10.0.0.2): connection refused',
      recheckAfterMs: 1500,
      watch: ['cp2'],
    });
  });

  it('waits if the nodes cannot be listed because the API server went down in the reboot', () => {
    const gone = asked(30, {}, { machinesIncomplete: 'no API server listed the Nodes' });

    expect(decide({ ...gone, machines: [] })).toEqual({
      kind: 'wait',
      reason: 'RebootingEtcd',
      message: 'cp2 is rebooting: it is not in the node list',
      recheckAfterMs: 1500,
    });
  });

  it("allows for the time in which Talos stops the node's guests", () => {
    const decidedAt = (seconds, cp2) => decide(asked(seconds, cp2, { status: { guestStopSeconds: 900 } }));
    const stopping = { talos: { kubelet: { running: false, healthy: false } }, apiServer: 'connection refused' };

    expect(decidedAt(1_190, stopping)).toMatchObject({ kind: 'wait', message: 'cp2 still reports boot boot-1' });
    expect(decidedAt(2_100, { unknown: 'unreachable' }).kind).toBe('wait');
    expect(decidedAt(2_101, { unknown: 'unreachable' }).message).toContain('within 35 minutes');
    // A running kubelet shows that the request was lost.
    expect(decidedAt(320, {}).effect).toEqual({ kind: 'reboot', machine: 'cp2' });
  });

  it('blocks if the node is still unreachable after twenty minutes', () => {
    expect(decide(asked(1200, { unknown: 'unreachable' })).kind).toBe('wait');
    expect(decide(asked(1201, { unknown: 'unreachable' }))).toEqual({
      kind: 'blocked',
      reason: 'RebootOverdue',
      message: `cp2 is rebooting: cp2 (10.0.0.2): connection refused; expected it back within 20 minutes${CORDONED}`,
      recheckAfterMs: 30_000,
    });
  });

  it('times out twenty minutes after the latest reboot request if the status lacks the time of the first request', () => {
    const status = { etcdRebootSince: undefined as unknown as string };

    expect(decide(asked(1199, { unknown: 'unreachable' }, { status })).kind).toBe('wait');
    expect(decide(asked(1201, { unknown: 'unreachable' }, { status })).kind).toBe('blocked');
  });

  it.each([
    [
      'shows an unknown certificate',
      'untrusted',
      'MachineUntrusted',
      'cp2 (10.0.0.2): the certificate it shows is signed by no known CA',
    ],
    [
      'has lost its configuration',
      'maintenance',
      'MachineInMaintenance',
      'cp2 (10.0.0.2): it waits for its first configuration',
    ],
  ] as const)('does not mistake a node that %s for a rebooting one', (_what, unknown, reason, message) => {
    expect(withoutSubject(decide(asked(200, { unknown })))).toEqual({
      kind: 'blocked',
      reason,
      message: message + CORDONED,
      recheckAfterMs: 30_000,
    });
  });

  it('keeps waiting for the reboot instead of attending to an outdated, unreachable worker', () => {
    const except = { w1: { stands: 'Before', unknown: 'unreachable' } } as const;

    expect(decide(asked(30, { unknown: 'unreachable' }, { targets: ['talos', 'etcd'], except }))).toMatchObject({
      reason: 'RebootingEtcd',
    });
  });

  it('does not wait for a node that was removed from the cluster', () => {
    const observation = asked(30);
    const machines = observation.machines.filter((machine) => machine.name !== 'cp2');

    // Compare strictly, because a reboot field stays in the status unless the patch removes it explicitly.
    expect(decide({ ...observation, machines })).toStrictEqual({
      kind: 'act',
      effect: { kind: 'update-status' },
      reason: 'RebootingEtcd',
      message: 'cp2 was rebooting, and has been excluded or has left the cluster',
      mark: BACK,
    });
  });
});

describe('a requested reboot that has not happened', () => {
  it('causes a wait for five minutes', () => {
    expect(decide(asked(299))).toEqual({
      kind: 'wait',
      reason: 'RebootingEtcd',
      message: 'cp2 still reports boot boot-1',
      awaits: 'waiting for cp2 to shut down; Ichor will request the reboot again after 12:00:01 UTC',
      recheckAfterMs: 1500,
    });
  });

  it('is shown with the time of the next request, which follows the settings', () => {
    const seen = asked(10);
    const decision = decide(seen, { ...DEFAULT_SETTINGS, rebootRetryMs: 90_000 });

    expect(reportText(decision, seen).message).toMatch(/^waiting for cp2 to shut down; .* again after 12:01:20 UTC$/);
  });

  it('promises no request that a pause or the deadline will prevent', () => {
    const seen = asked(10);
    const { status } = seen.operation;
    const caRotation = { ...status.caRotation, etcdRebootSince: ago(1_100) };
    const nearlyOverdue = { ...seen, operation: { ...seen.operation, status: { ...status, caRotation } } };

    for (const each of [nearlyOverdue, asked(10, {}, { paused: true })])
      expect(reportText(decide(each), each).message).toBe('waiting for cp2 to shut down');
  });

  it('is retried only after another drain if someone uncordoned the node', () => {
    expect(decide(asked(300, { node: { cordoned: false, cordonedByUs: false } }))).toStrictEqual({
      kind: 'act',
      effect: { kind: 'update-status' },
      reason: 'RebootingEtcd',
      message: 'cp2 still reports boot boot-1, and is no longer cordoned; draining it again before retrying the reboot',
      mark: { ...GONE, etcdDraining: 'cp2' },
    });
  });

  it('is retried after five minutes', () => {
    expect(decide(asked(300))).toEqual({
      kind: 'act',
      stop: expect.objectContaining({ kind: 'stop-api-server', machine: 'cp2' }),
      effect: { kind: 'reboot', machine: 'cp2' },
      reason: 'RebootingEtcd',
      message: 'cp2 still reports boot boot-1; requesting the reboot again',
      mark: { etcdRestartedAt: '2026-11-05T12:00:00.000Z' },
    });
  });

  it.each<[string, ObservationOptions, string, string]>([
    [
      'another member is down',
      { except: { cp3: { unknown: 'unreachable' } } },
      'MachineUnknown',
      'cp2 still reports boot boot-1; cp3 (10.0.0.3): connection refused',
    ],
    [
      'another member is not healthy',
      { except: { cp3: { talos: { etcdService: { running: true, healthy: false } } } } },
      'EtcdNotWhole',
      'cp2 still reports boot boot-1; etcd on cp3 is running but not healthy; expected healthy',
    ],
    [
      'there are two control planes left',
      { controlPlanes: 2 },
      'ClusterTransitioning',
      'cp2 still reports boot boot-1; there are 2 control planes; expected an odd number',
    ],
  ])('is not retried while %s', (_what, options, reason, message) => {
    expect(withoutSubject(decide(asked(300, {}, options)))).toEqual({
      kind: 'blocked',
      reason,
      message: message + CORDONED,
      recheckAfterMs: 30_000,
    });
  });

  it('is retried even if another node reverted to an earlier stage, because updating that node waits for this reboot', () => {
    const behind = { except: { cp3: { stands: 'Before', runs: 'Before' } } } as const;

    expect(decide(asked(300, {}, behind))).toMatchObject({
      effect: { kind: 'reboot', machine: 'cp2' },
      message: 'cp2 still reports boot boot-1; requesting the reboot again',
    });
  });

  it('is not retried while etcd is down on another node that reverted to its old config', () => {
    const etcdService = { running: false, healthy: false };
    const behind = { except: { cp3: { stands: 'Before', runs: 'Before', talos: { etcdService } } } } as const;

    expect(decide(asked(300, {}, behind))).toMatchObject({ kind: 'blocked', reason: 'EtcdNotWhole' });
  });

  it('is cancelled so that Ichor can first update another node that is unhealthy and two stages behind', () => {
    expect(decide(asked(300, {}, leftBehind()))).toEqual({
      kind: 'act',
      effect: { kind: 'update-status' },
      reason: 'RebootingEtcd',
      message:
        'cp2 still reports boot boot-1; etcd on cp3 is not running; expected Running and healthy; applying the config to that node before retrying the reboot',
      mark: { ...GONE, etcdDraining: 'cp2' },
    });
  });

  it('is awaited for five minutes even if another node is two stages behind and needs an update', () => {
    expect(decide(asked(299, {}, leftBehind()))).toMatchObject({ kind: 'wait', reason: 'RebootingEtcd' });
  });

  it('is not cancelled in favour of a node that is two stages behind if a third control plane is unhealthy', () => {
    const options = leftBehind({ cp1: { apiServer: 'failing: etcd' } });

    expect(decide(asked(300, {}, options))).toMatchObject({ kind: 'blocked', reason: 'EtcdNotWhole' });
  });

  it('is not retried while the operation is paused', () => {
    expect(decide(asked(300, {}, { paused: true }))).toEqual({
      kind: 'wait',
      reason: 'PausedByUser',
      message: `paused; cp2 still reports boot boot-1${CORDONED}`,
      recheckAfterMs: 5000,
    });
  });

  it('blocks after twenty minutes instead of retrying forever', () => {
    const status = { etcdRestartedAt: ago(301), etcdRebootSince: ago(1201) };

    expect(decide(asked(1201, {}, { status }))).toEqual({
      kind: 'blocked',
      reason: 'RebootOverdue',
      message: `cp2 still reports boot boot-1; expected another one${CORDONED}`,
      recheckAfterMs: 30_000,
    });
  });

  it('blocks if the status lacks the time of the request', () => {
    const never = undefined as unknown as string;
    const status = { etcdRestartedAt: never, etcdRebootSince: never };

    expect(decide(asked(1, {}, { status }))).toMatchObject({ kind: 'blocked', reason: 'RebootOverdue' });
  });
});

describe('a reboot that Ichor recorded in the status but did not request before it stopped', () => {
  it('is requested when Ichor resumes, even after the twenty-minute reboot timeout', () => {
    expect(decide(asked(5_000))).toMatchObject({
      kind: 'act',
      effect: { kind: 'reboot', machine: 'cp2' },
      message: 'cp2 still reports boot boot-1; requesting the reboot again',
    });
  });
});

describe('a control plane that is back from a reboot that Ichor requested', () => {
  it('is uncordoned and recorded as rebooted once the cluster is healthy', () => {
    expect(decide(asked(60, ANOTHER))).toStrictEqual({
      kind: 'act',
      effect: { kind: 'uncordon', machine: 'cp2' },
      reason: 'RebootingEtcd',
      message: 'cp2 has rebooted and etcd is healthy',
      after: { ...REBOOTED, etcdRebootEndedAt: ago(0), etcdRestarted: ['cp1', 'cp2'] },
    });
  });

  it('is recorded as rebooted but stays cordoned if someone else cordoned it', () => {
    expect(decide(asked(60, { boot: 'boot-2', node: { bootId: 'boot-2', cordoned: true } }))).toMatchObject({
      effect: { kind: 'update-status' },
      after: { etcdRestarted: ['cp1', 'cp2'] },
    });
  });

  it('is listed as rebooted only once in the status, however often it rebooted', () => {
    const status = { etcdRestarted: ['cp2', 'cp1'] };

    expect(decide(asked(60, ANOTHER, { status }))).toMatchObject({ after: { etcdRestarted: ['cp1', 'cp2'] } });
  });

  it('is uncordoned even while the operation is paused', () => {
    expect(decide(asked(60, ANOTHER, { paused: true }))).toMatchObject({
      effect: { kind: 'uncordon', machine: 'cp2' },
    });
  });

  it('is uncordoned even if another control plane has left the cluster', () => {
    expect(decide(asked(60, ANOTHER, { controlPlanes: 2 }))).toMatchObject({ effect: { kind: 'uncordon' } });
  });

  it('is uncordoned even if an unhealthy node is two stages behind, because that node is updated next', () => {
    const talos = { etcdService: { running: true, healthy: false } };
    const cp3 = { stands: 'Before', talos, apiServer: 'failing: etcd', node: { ready: false } } as const;

    expect(decide(asked(1500, ANOTHER, { stage: 'Issuing', except: { cp3 } }))).toMatchObject({
      effect: { kind: 'uncordon', machine: 'cp2' },
    });
    expect(
      afterRelease(1500, {}, { stage: 'Issuing', except: { cp3: { ...cp3, stands: 'Accepting' } } }),
    ).toMatchObject({ kind: 'blocked', reason: 'EtcdNotWhole' });
  });

  const its = { watch: ['cp2'] };
  const notYet: [string, MachineOptions, string, { readonly watch?: string[] }][] = [
    [
      'its etcd is not healthy',
      { talos: { etcdService: { running: true, healthy: false } } },
      'cp2 is back; etcd on cp2 is running but not healthy; expected healthy',
      its,
    ],
    [
      'its kube-apiserver is not ready',
      { apiServer: 'failing: etcd' },
      'cp2 is back; kube-apiserver on cp2: failing: etcd; expected /readyz to answer ok',
      its,
    ],
    [
      'its Node last reported Ready before its reboot',
      { node: { ...OURS, bootId: 'boot-1' } },
      'cp2 is back; Node cp2 last reported Ready before its reboot; expected its kubelet to report boot boot-2',
      // Expect no `watch` list: the Node comes from the API servers, so watching only cp2 would not be enough.
      {},
    ],
    [
      'its etcd certificates are not there yet',
      { runs: 'Before' },
      "cp2 is back; cp2: etcd's trust file holds c01dc01dc01dc01d; expected c01dc01dc01dc01d, cfcfcfcfcfcfcfcf in this order",
      its,
    ],
  ];

  it.each(notYet)('makes the rotation wait while %s', (_what, options, message, watch) => {
    const isOwnFault = options.talos ?? options.node;
    const decision = isOwnFault ? decide(asked(60, { ...ANOTHER, ...options })) : afterRelease(60, options);

    expect(withoutSubject(decision)).toEqual({
      awaits: expect.stringMatching(/^waiting for [^:;]*cp2[^:;]*$/),
      kind: 'wait',
      reason: 'RebootingEtcd',
      message,
      recheckAfterMs: 1500,
      ...watch,
    });
  });

  it.each(notYet)('blocks the rotation after twenty minutes while %s', (_what, options, message) => {
    const decision = options.node ? decide(asked(1201, { ...ANOTHER, ...options })) : afterRelease(1201, options);

    expect(decision).toMatchObject({ kind: 'blocked', message: message + (options.node ? CORDONED : '') });
  });

  it('is uncordoned at once, while the rotation waits until the other nodes are healthy too', () => {
    expect(
      afterRelease(60, {}, { except: { w1: { node: { ready: false, readyMessage: 'no heartbeat' } } } }),
    ).toMatchObject({
      kind: 'wait',
      message: 'cp2 is back; Node w1: no heartbeat; expected Ready',
    });
  });

  it.each([
    ['blocked', 180, {}],
    ['wait', 179, {}],
    ['wait', 500, { apiServer: 'failing: etcd' }],
    ['wait', 500, { node: { ...OURS, bootId: 'boot-1' } }],
  ])(
    'must be healthy before a worker that is NotReady for 180 s blocks the rotation (%s after %i s, control plane %j)',
    (kind, seconds, own) => {
      const except = { w1: { node: { ready: false, readyMessage: 'no heartbeat' } } };
      const options = { except, status: { waits: [{ cause: 'NodeNotReady', until: ago(seconds - 180) }] } };
      const decision = own.node ? decide(asked(600, { ...ANOTHER, ...own }, options)) : afterRelease(600, own, options);

      expect(decision.kind).toBe(kind);
    },
  );

  it('is still polled while Ichor waits for another node, in case the rebooted node goes down again', () => {
    const except = { cp1: { talos: { etcdService: { running: true, healthy: false } } } };

    expect(afterRelease(60, {}, { except })).toMatchObject({
      kind: 'wait',
      message: 'cp2 is back; etcd on cp1 is running but not healthy; expected healthy',
      watch: ['cp2', 'cp1'],
    });
  });

  it('is uncordoned even if another node has reverted to the config of an earlier stage', () => {
    const behind = { except: { cp1: { stands: 'Before', runs: 'Before' } } } as const;

    expect(decide(asked(60, ANOTHER, behind))).toMatchObject({ effect: { kind: 'uncordon', machine: 'cp2' } });
  });

  it("leaves the rotation blocked at once if another node's config was changed outside Ichor", () => {
    const standing = { etcd: { stage: 'Foreign' as const, why: 'a third CA' } };

    expect(withoutSubject(afterRelease(60, {}, { except: { cp3: { standing } } }))).toEqual({
      kind: 'blocked',
      reason: 'ForeignConfiguration',
      message: 'cp2 is back; cp3, etcd: a third CA',
      recheckAfterMs: 30_000,
    });
  });

  it('is uncordoned, to repeat the apply and the reboot, if it came back with its old config', () => {
    const onOld = { ...ANOTHER, stands: 'Before' } as const;

    expect(decide(asked(60, onOld))).toStrictEqual({
      kind: 'act',
      effect: { kind: 'uncordon', machine: 'cp2' },
      reason: 'RebootingEtcd',
      message: 'cp2 came back with the configuration of an earlier stage; reapplying the config and rebooting it again',
      after: REBOOTED,
    });
  });

  it('is queued for a second apply if it came back with its old config, even without a Node to uncordon', () => {
    expect(decide(asked(60, { boot: 'boot-2', node: 'none', stands: 'Before' }))).toStrictEqual({
      kind: 'act',
      effect: { kind: 'update-status' },
      reason: 'RebootingEtcd',
      message: 'cp2 came back with the configuration of an earlier stage; reapplying the config and rebooting it again',
      after: REBOOTED,
    });
  });

  it('gets the config reapplied, with its new boot ID recorded, if it came back with its old config', () => {
    const observation = asked(60, { ...ANOTHER, stands: 'Before', node: { bootId: 'boot-2' } });
    const { operation } = observation;
    const caRotation = { ...operation.status.caRotation, ...GONE } as unknown as CaRotationStatus;

    const decision = decide({
      ...observation,
      operation: { ...operation, status: { ...operation.status, caRotation } },
    });

    expect(decision).toMatchObject({
      effect: { kind: 'apply-config', machine: 'cp2', stage: 'Accepting' },
      mark: { applied: [{ machine: 'cp1' }, { machine: 'cp3' }, { machine: 'cp2', bootID: 'boot-2' }] },
    });
  });
});
