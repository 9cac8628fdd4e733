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
import { NEW, OLD } from '../../../test/builders/rotation-material.ts';
import { decide } from '../decide.ts';

const OURS = { node: { cordoned: true, cordonedByUs: true } };

/** No control plane has rebooted since its config was applied, so all of them must reboot. */
function toRoll(options: ObservationOptions = {}, stage: 'Accepting' | 'Issuing' | 'Dropping' = 'Accepting') {
  const applied = ['cp1', 'cp2', 'cp3'].map((name) => wasTold(name, stage, { bootID: 'boot-1' }));
  return anObservation({ stage, targets: ['etcd'], leader: 'cp3', ...options, status: { applied, ...options.status } });
}

/** `cp1` is cordoned, and its drain began this many seconds ago. */
function draining(seconds: number, options: ObservationOptions = {}) {
  const status: Partial<CaRotationStatus> = {
    etcdDraining: 'cp1',
    drainStartedAt: ago(seconds),
    ...options.status,
  };
  return toRoll({ ...options, except: { cp1: OURS, ...options.except }, status });
}

/** The decision after Ichor has stopped the drain of `cp1`, and uncordoned it. */
function afterUncordon(seconds: number, options: ObservationOptions = {}) {
  const { mark } = decide(draining(seconds, options));
  const { effect, after } = decide(draining(seconds, { ...options, status: { ...options.status, ...mark } }));
  expect(effect).toEqual({ kind: 'uncordon', machine: 'cp1' });
  return decide(
    toRoll({ ...options, except: { ...options.except, cp1: {} }, status: { ...options.status, ...after } }),
  );
}

const BEGUN = {
  etcdDraining: 'cp1',
  drainStartedAt: ago(0),
  drainAttempts: [{ machine: 'cp1', count: 1, generation: 1 }],
};

function pods(...value: { pod: string; heldBy?: string }[]): ObservationOptions['kubernetes'] & object {
  return { draining: { known: true, value } };
}

describe('the planned reboot of a control plane', () => {
  it('starts by cordoning the node', () => {
    expect(decide(toRoll())).toEqual({
      kind: 'act',
      effect: { kind: 'cordon', machine: 'cp1' },
      reason: 'CordoningControlPlane',
      message: 'cp1: cordoning it before its reboot',
      mark: BEGUN,
      after: { drainProgressAt: ago(0) },
    });
  });

  it('drains the node, and reports a pod and what blocks its eviction', () => {
    const kubernetes = pods({ pod: 'default/web-1' }, { pod: 'default/db-0', heldBy: 'PodDisruptionBudget db' });

    expect(decide(draining(10, { kubernetes }))).toEqual({
      kind: 'act',
      effect: { kind: 'drain', machine: 'cp1' },
      reason: 'DrainingControlPlane',
      message: 'cp1: 2 pods to evict, including default/db-0, held by PodDisruptionBudget db',
      mark: { drainPodsLeft: 2, drainTriedAt: '2026-11-05T12:00:00.000Z', drainCutoff: expect.any(String) },
    });
  });

  it('transfers etcd leadership once, if the node is the leader', () => {
    expect(decide(draining(10, { leader: 'cp1' }))).toEqual({
      kind: 'act',
      effect: { kind: 'forfeit-leadership', machine: 'cp1' },
      reason: 'RebootingEtcd',
      message: 'cp1 is the etcd leader; transferring leadership before its reboot',
      mark: { etcdForfeited: 'cp1' },
    });
  });

  it('records the current boot ID and reboots the node', () => {
    expect(decide(draining(10))).toEqual({
      kind: 'act',
      stop: expect.objectContaining({ kind: 'stop-api-server', machine: 'cp1' }),
      effect: { kind: 'reboot', machine: 'cp1' },
      reason: 'RebootingEtcd',
      message: 'cp1: rebooting so that etcd and kube-apiserver load the certificates for Accepting',
      mark: {
        etcdRebooting: 'cp1',
        etcdRebootBootID: 'boot-1',
        etcdRestartedAt: '2026-11-05T12:00:00.000Z',
        etcdRebootSince: '2026-11-05T12:00:00.000Z',
      },
    });
  });

  it('records how long Talos may wait for the guests of the node', () => {
    const guests = { virtualMachines: ['router'], containers: ['dns'], tmpfsVolumes: [] };

    const { mark } = decide(draining(10, { leader: 'cp3', except: { cp1: { ...OURS, talos: { guests } } } }));

    expect(mark).toMatchObject({ etcdRebooting: 'cp1', guestStopSeconds: 900 });
  });

  it('goes ahead if the node is still the etcd leader after one attempt to transfer leadership', () => {
    expect(decide(draining(10, { leader: 'cp1', status: { etcdForfeited: 'cp1' } }))).toMatchObject({
      effect: { kind: 'reboot', machine: 'cp1' },
    });
  });

  it('skips the etcd leadership transfer if there is only one control plane', () => {
    expect(decide(draining(10, { controlPlanes: 1, leader: 'cp1' }))).toMatchObject({
      effect: { kind: 'reboot', machine: 'cp1' },
    });
  });

  it('blocks while someone else has cordoned another control plane', () => {
    const except = {
      cp1: { node: { cordoned: true, cordonedByUs: true } },
      cp2: { node: { cordoned: true } },
    } as const;

    expect(afterUncordon(10, { except })).toMatchObject({
      kind: 'blocked',
      reason: 'ControlPlaneCordoned',
    });
  });

  it("drains a node that someone else cordoned, without marking the cordon as Ichor's", () => {
    expect(decide(toRoll({ except: { cp1: { node: { cordoned: true } } } }))).toEqual({
      kind: 'act',
      effect: { kind: 'update-status' },
      reason: 'DrainingControlPlane',
      message: 'cp1: already cordoned; draining it',
      mark: { ...BEGUN, drainProgressAt: ago(0) },
    });
  });
});

describe('the choice of control planes to reboot', () => {
  it('includes each node that has not rebooted since its config was applied', () => {
    const except = { cp1: { boot: 'boot-2' } };

    expect(decide(toRoll({ except }))).toMatchObject({ effect: { kind: 'cordon', machine: 'cp2' } });
  });

  it('excludes a node that has rebooted by itself since its config was applied', () => {
    const applied = ['cp1', 'cp2', 'cp3'].map((name) => wasTold(name, 'Accepting', { bootID: 'boot-0' }));

    expect(decide(toRoll({ status: { applied } }))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Issuing' },
    });
  });

  it('includes a node that has the new config although the status records no apply to it', () => {
    const applied = ['cp1', 'cp3'].map((name) => wasTold(name, 'Accepting', { bootID: 'boot-0' }));

    expect(decide(toRoll({ status: { applied } }))).toEqual({
      kind: 'act',
      effect: { kind: 'update-status' },
      reason: 'RollingControlPlanes',
      message: 'cp2 has the config for this stage, but no reboot is recorded; it will be rebooted',
      mark: {
        applied: [
          ...applied,
          { machine: 'cp2', stage: 'Accepting', bootID: 'boot-1', appliedAt: '2026-11-05T12:00:00.000Z' },
        ],
      },
    });
  });

  it('includes a node whose config apply was not recorded, without first waiting for its kube-apiserver to restart', () => {
    const applied = [
      wasTold('cp1', 'Accepting'),
      { machine: 'cp2', stage: 'Accepting' as const, bootID: 'boot-1', appliedAt: ago(0) },
      wasTold('cp3', 'Accepting'),
    ];

    expect(decide(toRoll({ targets: ['etcd', 'kubernetes'], status: { applied } }))).toMatchObject({
      effect: { kind: 'cordon', machine: 'cp2' },
    });
  });

  it('is empty if no target needs a reboot', () => {
    expect(decide(toRoll({ targets: ['talos', 'kubernetes-aggregator'] }))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'AwaitingCredentials' },
    });
  });

  it('is not made until every node, including workers, runs the config of the stage', () => {
    const except = { w1: { stands: 'Before' } } as const;

    expect(decide(toRoll({ targets: ['talos', 'etcd'], except }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'w1' },
    });
  });
});

describe('the gates before a control plane reboots', () => {
  const cp3 = (options: MachineOptions): ObservationOptions => ({ except: { cp1: OURS, cp3: options } });
  const inTheWay: [string, ObservationOptions, string, string][] = [
    [
      'an unhealthy member',
      cp3({ talos: { etcdService: { running: true, healthy: false } } }),
      'EtcdNotWhole',
      'etcd on cp3 is running but not healthy; expected healthy',
    ],
    [
      'a member that sees no leader',
      cp3({ etcd: { leaderId: undefined } }),
      'EtcdNotWhole',
      'etcd on cp3 sees no leader',
    ],
    ['an alarm', cp3({ etcd: { alarms: ['NOSPACE'] } }), 'EtcdAlarm', 'etcd on cp3 reports NOSPACE; expected no alarm'],
    [
      'a machine that does not answer',
      cp3({ unknown: 'unreachable' }),
      'MachineUnknown',
      'cp3 (10.0.0.3): connection refused',
    ],
    [
      'a Node that is not Ready',
      cp3({ node: { ready: false, readyMessage: 'no heartbeat' } }),
      'NodeNotReady',
      'Node cp3: no heartbeat; expected Ready',
    ],
    [
      'a machine that somebody else is rebooting',
      cp3({ boot: 'boot-2', node: { bootId: 'boot-1' } }),
      'NodeNotReady',
      'Node cp3 last reported Ready before its reboot; expected its kubelet to report boot boot-2',
    ],
    [
      'a config change outside Ichor',
      cp3({ standing: { etcd: { stage: 'Foreign', why: 'a third CA' } } }),
      'ForeignConfiguration',
      'cp3, etcd: a third CA',
    ],
    [
      'an even number of control planes',
      {
        controlPlanes: 4,
        except: { cp1: OURS, cp4: { boot: 'boot-2' } },
        status: {
          applied: ['cp1', 'cp2', 'cp3', 'cp4'].map((name) => wasTold(name, 'Accepting', { bootID: 'boot-1' })),
        },
      },
      'ClusterTransitioning',
      'there are 4 control planes; expected an odd number',
    ],
  ];

  it.each(inTheWay)('give a drained node back, and block, given %s', (_what, options, reason, message) => {
    expect(withoutSubject(afterUncordon(10, options))).toEqual({
      kind: 'blocked',
      reason,
      message,
      recheckAfterMs: 30_000,
    });
  });

  it.each(inTheWay)('keep the node from being cordoned given %s', (_what, options, reason, message) => {
    const { cp1: _ours, ...except } = options.except ?? {};

    expect(withoutSubject(decide(toRoll({ ...options, except })))).toEqual({
      kind: 'blocked',
      reason,
      message,
      recheckAfterMs: 30_000,
    });
  });

  it('block the reboot if the kube-apiserver of another control plane is not ready', () => {
    expect(afterUncordon(10, cp3({ apiServer: 'failing: etcd' }))).toMatchObject({
      kind: 'blocked',
      reason: 'ProvingMachine',
      message: 'cp3: its kube-apiserver does not answer /readyz: failing: etcd',
    });
  });

  it('block the reboot if another control plane still has the etcd CAs of the previous stage', () => {
    expect(afterUncordon(10, cp3({ runs: 'Before' }))).toMatchObject({
      kind: 'blocked',
      reason: 'ProvingMachine',
      message:
        "cp3: etcd's trust file holds c01dc01dc01dc01d; expected c01dc01dc01dc01d, cfcfcfcfcfcfcfcf in this order",
    });
  });
});

describe('the drain of a control plane before its reboot', () => {
  const held = pods({ pod: 'default/db-0', heldBy: 'PodDisruptionBudget db' });

  it("waits until the node's pods have been listed", () => {
    const { draining: _none, ...kubernetes } = draining(10).kubernetes;

    expect(decide({ ...draining(10), kubernetes })).toEqual({
      kind: 'wait',
      reason: 'DrainingControlPlane',
      message: 'cp1: listing its pods',
      recheckAfterMs: 1500,
    });
  });

  it('names the first remaining pod in the status message if no PodDisruptionBudget blocks an eviction', () => {
    const kubernetes = pods({ pod: 'default/web-1' }, { pod: 'default/web-2' });

    expect(decide(draining(10, { kubernetes })).message).toBe('cp1: 2 pods to evict, including default/web-1');
  });

  it('stops if the pods cannot be listed', () => {
    const kubernetes = { draining: { known: false, why: 'failed', message: '503' } } as const;

    expect(decide(draining(10, { kubernetes })).mark.drainStall).toMatchObject({
      causes: [],
      message: 'pods of cp1: 503',
    });
  });

  const tried = (seconds: number) => ({ status: { drainTriedAt: ago(seconds) } });

  it('waits five seconds between eviction attempts', () => {
    expect(decide(draining(300, { kubernetes: held, ...tried(4) }))).toEqual({
      kind: 'wait',
      reason: 'DrainingControlPlane',
      message: 'cp1: 1 pod to evict, including default/db-0, held by PodDisruptionBudget db',
      recheckAfterMs: 1500,
    });
    expect(decide(draining(300, { kubernetes: held, ...tried(5) }))).toMatchObject({ effect: { kind: 'drain' } });
  });

  it('stops after five minutes, naming the pod that cannot be evicted and its PodDisruptionBudget', () => {
    expect(decide(draining(301, { kubernetes: held, ...tried(4) }))).toMatchObject({
      effect: { kind: 'update-status' },
      message: 'cp1: stopping its drain: default/db-0 is held by PodDisruptionBudget db',
    });
  });

  it('continues if the only other node fails', () => {
    const options = { controlPlanes: 1, workers: 1, leader: 'cp1', except: { w1: { unknown: 'unreachable' } } };

    expect(decide(draining(10, { ...options, kubernetes: pods({ pod: 'default/db-0' }) })).effect.kind).toBe('drain');
  });

  it('asks once more after the deadline if this process has not seen the refusal', () => {
    const kubernetes = pods({ pod: 'default/db-0' });

    expect(decide(draining(3000, { kubernetes, ...tried(2800) })).effect.kind).toBe('drain');
    expect(decide(draining(3000, { kubernetes, ...tried(1) })).mark).toHaveProperty('drainStall');
  });

  it('ends with an uncordon if the node reboots by itself during the drain', () => {
    const except = { cp1: { boot: 'boot-2', node: { ...OURS.node, bootId: 'boot-2' } } };

    // Compare strictly, because a field stays in the status unless the patch removes it explicitly.
    expect(decide(draining(10, { except }))).toStrictEqual({
      kind: 'act',
      effect: { kind: 'uncordon', machine: 'cp1' },
      reason: 'RollingControlPlanes',
      message: 'cp1 was being drained but no longer needs a reboot; uncordoning it',
      after: {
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
        evacuation: undefined,
      },
    });
  });

  it.each<[string, MachineOptions]>([
    ['was cordoned by somebody else', { boot: 'boot-2', node: { cordoned: true, bootId: 'boot-2' } }],
    ['has lost its Node', { boot: 'boot-2', node: 'none' }],
    ['has a Node that nobody can read', { boot: 'boot-2', node: 'unknown' }],
  ])('is cleared from the status without an uncordon if the node rebooted by itself and %s', (_what, cp1) => {
    expect(decide(draining(10, { except: { cp1 } }))).toMatchObject({
      effect: { kind: 'update-status' },
      after: { etcdDraining: undefined },
    });
  });

  it('is cleared from the status if the node has left the cluster', () => {
    const observation = draining(10, { status: { etcdDraining: 'cp9' }, except: { cp1: {} } });

    expect(decide(observation)).toMatchObject({
      effect: { kind: 'update-status' },
      after: { etcdDraining: undefined },
    });
  });

  it('uncordons only the drained node when the reboot is no longer needed', () => {
    const applied = ['cp1', 'cp2', 'cp3'].map((name) => wasTold(name, 'Accepting'));
    const status = { applied, etcdDraining: 'cp2' };

    expect(decide(toRoll({ except: { cp2: OURS }, status }))).toMatchObject({
      effect: { kind: 'uncordon', machine: 'cp2' },
    });
    expect(decide(toRoll({ except: { cp1: OURS }, status }))).toMatchObject({ effect: { kind: 'update-status' } });
  });

  it('is followed by the reboot of that node before any other node is cordoned', () => {
    const status = { etcdDraining: 'cp2', drainStartedAt: ago(5) };

    expect(decide(toRoll({ except: { cp2: OURS }, status }))).toMatchObject({
      effect: { kind: 'reboot', machine: 'cp2' },
    });
  });
});

describe('in the Issuing stage, the reboot that makes etcd serve a certificate from the new CA', () => {
  const nothing = { known: false, why: 'unreachable', message: 'connection refused' } as const;
  const old = { known: true, value: { client: undefined, peer: undefined } } as const;

  it('is skipped if every etcd member already serves a new certificate on its client and peer ports', () => {
    expect(decide(toRoll({}, 'Issuing'))).toMatchObject({ effect: { kind: 'enter-stage', stage: 'Dropping' } });
  });

  it.each([
    ['a probe that cannot connect', nothing],
    ['a leaf of another CA', old],
  ])('is put off for 30 seconds, in case etcd reloads by itself, given %s', (_what, served) => {
    const status = { stageStartedAt: ago(29) };

    expect(decide(toRoll({ except: { cp2: { served } }, status }, 'Issuing'))).toEqual({
      awaits: expect.any(String),
      kind: 'wait',
      reason: 'ProvingMachine',
      message: 'cp2: waiting for etcd to serve a certificate from the new CA on 2379 and 2380',
      recheckAfterMs: 1500,
      watch: ['cp2'],
    });
  });

  it.each([
    ['a probe that cannot connect', nothing],
    ['a leaf of another CA', old],
  ])('happens only on the node that, after 30 seconds, still has %s', (_what, served) => {
    expect(decide(toRoll({ except: { cp2: { served } } }, 'Issuing'))).toMatchObject({
      effect: { kind: 'cordon', machine: 'cp2' },
    });
  });

  it('starts after exactly 30 seconds if the etcd ports of a node cannot be probed', () => {
    const at = (seconds: number) =>
      decide(toRoll({ except: { cp2: { served: nothing } }, status: { stageStartedAt: ago(seconds) } }, 'Issuing'));

    expect(at(29.999).kind).toBe('wait');
    expect(at(30)).toMatchObject({ effect: { kind: 'cordon', machine: 'cp2' } });
  });

  it('is skipped for a node that already serves a new certificate, even if the status records no config apply to it', () => {
    const applied = [wasTold('cp1', 'Issuing', { bootID: 'boot-1' })];

    expect(decide(toRoll({ status: { applied } }, 'Issuing'))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Dropping' },
    });
  });

  it('is skipped without a wait if every control plane already serves a new certificate', () => {
    const status = { stageStartedAt: ago(1) };

    expect(decide(toRoll({ status }, 'Issuing'))).toMatchObject({ effect: { kind: 'enter-stage' } });
  });

  it('goes ahead without waiting for a probe of the etcd ports if the node is already being drained', () => {
    const status = { stageStartedAt: ago(1), etcdDraining: 'cp2', drainStartedAt: ago(1) };
    const except = { cp2: { ...OURS, served: nothing } };

    expect(decide(toRoll({ except, status }, 'Issuing'))).toMatchObject({ effect: { kind: 'reboot', machine: 'cp2' } });
  });

  describe('on a node that skipped a stage, as after a disk restore,', () => {
    /** `boot-1` is the boot in which the node got its config. */
    const told = (bootID: string): Partial<CaRotationStatus> => ({
      applied: ['cp1', 'cp2', 'cp3'].map((name) =>
        wasTold(name, 'Issuing', { bootID: 'boot-1', ...(name === 'cp3' ? { bootID, leftBehind: true } : {}) }),
      ),
    });

    it('happens even if the node serves a new certificate, because its etcd still trusts only the old CA', () => {
      expect(decide(toRoll({ status: told('boot-1') }, 'Issuing'))).toMatchObject({
        effect: { kind: 'cordon', machine: 'cp3' },
      });
    });

    it('is complete once the boot ID has changed', () => {
      expect(decide(toRoll({ status: told('boot-0') }, 'Issuing'))).toMatchObject({
        effect: { kind: 'enter-stage', stage: 'Dropping' },
      });
    });

    it('comes first, because the other etcd members may be unable to connect to that node', () => {
      const except = { cp1: { served: nothing } };

      expect(decide(toRoll({ except, status: told('boot-1') }, 'Issuing'))).toMatchObject({
        effect: { kind: 'cordon', machine: 'cp3' },
      });
    });
  });

  it('waits if the etcd ports have not been probed yet', () => {
    const observation = toRoll({ status: { stageStartedAt: ago(1) } }, 'Issuing');
    const machines = observation.machines.map(({ etcdServed, ...machine }) =>
      machine.name === 'cp3' || etcdServed === undefined ? machine : { ...machine, etcdServed },
    );

    expect(decide({ ...observation, machines })).toMatchObject({
      kind: 'wait',
      message: 'cp3: waiting for etcd to serve a certificate from the new CA on 2379 and 2380',
    });
  });

  it('is skipped if etcd already serves new certificates, even if the Talos CA is rotated too', () => {
    expect(decide(toRoll({ targets: ['talos', 'etcd'] }, 'Issuing'))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Dropping' },
    });
  });

  it.each([
    ['client', { client: NEW.etcd, peer: OLD.etcd }],
    ['peer', { client: OLD.etcd, peer: NEW.etcd }],
  ])('happens if only one etcd port (%s) serves a new certificate', (_which, value) => {
    const served = { known: true, value } as const;

    expect(decide(toRoll({ except: { cp3: { served } } }, 'Issuing'))).toMatchObject({
      effect: { kind: 'cordon', machine: 'cp3' },
    });
  });

  it('is not repeated for a node that has rebooted, even if its etcd ports cannot be probed', () => {
    const except = { cp2: { served: nothing, boot: 'boot-2' } };

    expect(decide(toRoll({ except }, 'Issuing'))).toMatchObject({ effect: { kind: 'enter-stage', stage: 'Dropping' } });
  });

  it('is cancelled, with an uncordon, if the drained node starts to serve a new certificate', () => {
    const status = { etcdDraining: 'cp1', drainStartedAt: ago(20) };

    expect(decide(toRoll({ except: { cp1: OURS }, status }, 'Issuing'))).toMatchObject({
      effect: { kind: 'uncordon', machine: 'cp1' },
    });
  });

  it('does not happen if the etcd CA is not a target', () => {
    const except = { cp1: { served: nothing } };
    const status = { stageStartedAt: ago(1) };

    expect(decide(anObservation({ stage: 'Issuing', targets: ['talos'], except, status }))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Dropping' },
    });
  });
});

describe('the reboots in the Dropping stage of an etcd CA rotation', () => {
  it('include every control plane, whatever certificate it serves', () => {
    expect(decide(toRoll({}, 'Dropping'))).toMatchObject({ effect: { kind: 'cordon', machine: 'cp1' } });
  });
});
