import { describe, expect, it } from 'vitest';
import type { CaTarget } from '../../api/v1alpha1/index.ts';
import type { MachineOptions, Stands } from '../../test/builders/machine.ts';
import { ago, anObservation, type ObservationOptions, wasTold, withoutSubject } from '../../test/builders/rotation.ts';
import { NEW } from '../../test/builders/rotation-material.ts';
import { isBehind } from './ca/behind.ts';
import { decide } from './decide.ts';
import { pass } from './pass.ts';
import { contextOf } from './tracks.ts';

const STEPS = [
  ['Accepting', 'Before'],
  ['Issuing', 'Accepting'],
  ['Dropping', 'Issuing'],
] as const;

/** The CAs that a kubelet accepts after it has dropped the old one. */
const DROPPED = { kubeletAccepted: [NEW.kubernetes] };

/** The start of a rollout: every node still has the config of the previous stage. */
function atStart(stage: 'Accepting' | 'Issuing' | 'Dropping', options: ObservationOptions = {}) {
  const [, stands] = STEPS.find(([name]) => name === stage) ?? STEPS[0];
  return anObservation({ stage, stands, status: { applied: [] }, ...options });
}

/** Machines that have the stage's configuration already. */
function done(stands: Stands, ...names: string[]): Record<string, MachineOptions> {
  return Object.fromEntries(names.map((name) => [name, { stands }]));
}

describe('the config rollout', () => {
  it.each(STEPS)(
    'in %s updates the first control plane and records its boot ID and kube-apiserver container',
    (stage) => {
      expect(decide(atStart(stage, { workers: 0 }))).toEqual({
        kind: 'act',
        effect: { kind: 'apply-config', machine: 'cp1', stage },
        reason: 'ApplyingConfiguration',
        message: `cp1: applying the ${stage} config`,
        mark: {
          applied: [
            {
              machine: 'cp1',
              stage,
              bootID: 'boot-1',
              apiServerInstance: 'container-1',
              appliedAt: '2026-11-05T12:00:00.000Z',
            },
          ],
          etcdRestarted: [],
        },
      });
    },
  );

  describe('the start time of the kubelet', () => {
    const talos = { kubelet: { running: true, healthy: true, startedAt: Date.UTC(2026, 10, 5, 11) } };
    const marked = (options: ObservationOptions) => {
      const decision = decide(atStart('Dropping', { workers: 1, talos, ...options }));
      return decision.kind === 'act' ? decision.mark?.applied?.at(-1) : decision;
    };

    it('is recorded if the new config restarts the kubelet', () => {
      expect(marked({})).toMatchObject({ machine: 'w1', kubeletStartedAt: '2026-11-05T11:00:00.000Z' });
    });

    it('is not recorded if the kubelet has already restarted, or no rotated CA requires a kubelet restart', () => {
      const told = { standing: { kubernetes: { stage: 'Dropping' } }, pki: DROPPED } as const;
      const planes = done('Dropping', 'cp1', 'cp2', 'cp3');

      expect(marked({ except: { w1: told, ...planes } })).toMatchObject({ machine: 'w1', stage: 'Dropping' });
      expect(marked({ except: { w1: told, ...planes } })).not.toHaveProperty('kubeletStartedAt');
      expect(marked({ targets: ['talos', 'etcd'] })).not.toHaveProperty('kubeletStartedAt');
    });
  });

  describe('in the Dropping stage', () => {
    const ahead = { standing: { kubernetes: { stage: 'Dropping' } }, pki: DROPPED } as const;

    it('removes only the old Kubernetes CA from the canary worker before any control plane is updated', () => {
      expect(decide(atStart('Dropping', { workers: 3 }))).toMatchObject({
        effect: { kind: 'apply-config', machine: 'w1', stage: 'Dropping', targets: ['kubernetes'] },
        message: 'w1: applying the Dropping config for the Kubernetes API CA only',
      });
    });

    it('waits until the updated canary worker is Ready', () => {
      const w1 = { ...ahead, node: { ready: false } };

      expect(decide(atStart('Dropping', { workers: 3, except: { w1 } }))).toMatchObject({ reason: 'NodeNotReady' });
    });

    it('removes the old Kubernetes CA from the other workers after the canary', () => {
      expect(decide(atStart('Dropping', { workers: 3, except: { w1: ahead } }))).toMatchObject({
        effect: { kind: 'apply-configs', machines: ['w2', 'w3'], stage: 'Dropping', targets: ['kubernetes'] },
      });
    });

    it('updates no control plane until the kubelet of every worker trusts only the new CA', () => {
      const w2 = { ...ahead, pki: {} };

      expect(decide(atStart('Dropping', { workers: 2, except: { w1: ahead, w2 } }))).toMatchObject({
        reason: 'ProvingMachine',
        message: 'w2: the kubelet accepts b01db01db01db01d, bfbfbfbfbfbfbfbf; expected only bfbfbfbfbfbfbfbf',
      });
    });

    it('updates control planes once workers have dropped the old Kubernetes CA, then removes the old Talos CA from workers', () => {
      const workers = { w1: ahead, w2: ahead };

      expect(decide(atStart('Dropping', { workers: 2, except: workers }))).toMatchObject({
        effect: { kind: 'apply-config', machine: 'cp1', stage: 'Dropping' },
        message: 'cp1: applying the Dropping config',
      });
      expect(
        decide(atStart('Dropping', { workers: 2, except: { ...workers, ...done('Dropping', 'cp1', 'cp2', 'cp3') } })),
      ).toMatchObject({ effect: { kind: 'apply-config', machine: 'w1', stage: 'Dropping' } });
    });

    it('updates the kube-controller-manager leader last', () => {
      const kubernetes = { controllerManager: { known: true, value: 'cp1' } } as const;
      const at = (...told: string[]) =>
        decide(atStart('Dropping', { workers: 0, kubernetes, except: done('Dropping', ...told) }));

      expect(at()).toMatchObject({ effect: { machine: 'cp2' } });
      expect(at('cp2')).toMatchObject({ effect: { machine: 'cp3' } });
      expect(at('cp2', 'cp3')).toMatchObject({ effect: { machine: 'cp1' } });
    });

    it('updates control planes in name order if the kube-controller-manager leader is unknown', () => {
      const unknown = { known: false, why: 'failed', message: 'timeout' } as const;
      for (const controllerManager of [unknown, { known: true, value: undefined } as const]) {
        const observation = atStart('Dropping', { workers: 0, kubernetes: { controllerManager } });
        expect(decide(observation)).toMatchObject({ effect: { machine: 'cp1' } });
      }
    });

    it('updates workers in one step if the Kubernetes CA is the only rotated CA that workers hold', () => {
      const decision = decide(atStart('Dropping', { targets: ['kubernetes', 'etcd'] }));

      expect(decision).toMatchObject({ message: 'w1: applying the Dropping config' });
      expect(decision.kind === 'act' && decision.effect).not.toHaveProperty('targets');
    });

    it('updates control planes first if the Kubernetes CA is not rotated', () => {
      expect(decide(atStart('Dropping', { targets: ['talos'] }))).toMatchObject({ effect: { machine: 'cp1' } });
    });

    it('updates a worker that was restored from an old disk alone, before the remaining workers', () => {
      const w2 = { stands: 'Accepting', node: { ready: false } } as const;
      const planes = done('Dropping', 'cp1', 'cp2', 'cp3');

      expect(decide(atStart('Dropping', { workers: 3, except: { ...planes, w1: ahead, w2 } }))).toMatchObject({
        effect: { kind: 'apply-config', machine: 'w2', targets: ['kubernetes'] },
      });
    });
  });

  it("resets a node's apply and reboot entries in the status when the node gets the config of the next stage", () => {
    const status = {
      applied: [wasTold('cp1', 'Accepting'), wasTold('cp2', 'Accepting')],
      etcdRestarted: ['cp1', 'cp2'],
    };

    expect(decide(atStart('Issuing', { status }))).toMatchObject({
      mark: {
        applied: [
          { machine: 'cp2', stage: 'Accepting' },
          { machine: 'cp1', stage: 'Issuing', bootID: 'boot-1', apiServerInstance: 'container-1' },
        ],
        etcdRestarted: ['cp2'],
      },
    });
  });

  it('expects kube-apiserver to restart if an apply changes the Kubernetes CA, but not if it changes only the Talos CA', () => {
    const behindIn = (target: CaTarget) =>
      decide(
        anObservation({
          stage: 'Accepting',
          targets: ['talos', 'kubernetes'],
          except: { cp1: { standing: { [target]: { stage: 'Before' } } } },
        }),
      );
    const told = { effect: { kind: 'apply-config', machine: 'cp1' } };
    const before = { apiServerInstance: 'container-1' };

    expect(behindIn('kubernetes')).toMatchObject({
      ...told,
      mark: { applied: expect.arrayContaining([expect.objectContaining({ machine: 'cp1', ...before })]) },
    });
    expect(behindIn('talos')).toMatchObject({
      ...told,
      mark: { applied: expect.not.arrayContaining([expect.objectContaining({ machine: 'cp1', ...before })]) },
    });
  });

  it('continues with the second control plane once the first is verified', () => {
    const except = done('Accepting', 'cp1');

    expect(decide(atStart('Accepting', { except, status: { applied: [wasTold('cp1', 'Accepting')] } }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'cp2', stage: 'Accepting' },
    });
  });

  it('finishes verifying an updated control plane before it returns to one that reverted to its old config', () => {
    const except = { ...done('Accepting', 'cp3'), cp2: { stands: 'Accepting', runs: 'Before' } } as const;

    expect(decide(atStart('Accepting', { except }))).toMatchObject({ reason: 'ProvingMachine' });
  });

  it('updates one worker first, as the canary', () => {
    const except = done('Accepting', 'cp1', 'cp2', 'cp3');

    expect(decide(atStart('Accepting', { workers: 4, except }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'w1', stage: 'Accepting' },
      message: 'w1: applying the Accepting config',
    });
  });

  it('waits for the canary before updating another worker', () => {
    const except = { ...done('Accepting', 'cp1', 'cp2', 'cp3'), w1: { stands: 'Accepting', runs: 'Before' } as const };
    const applied = [wasTold('w1', 'Accepting', { appliedAt: ago(5) })];

    expect(decide(atStart('Accepting', { workers: 4, except, status: { applied } }))).toMatchObject({
      kind: 'wait',
      reason: 'ProvingMachine',
      message: 'w1: apid accepts a01da01da01da01d; expected a01da01da01da01d and afafafafafafafaf',
      recheckAfterMs: 500,
      watch: ['w1'],
    });
  });

  it('updates five workers at a time after the canary, and records each apply in the status', () => {
    const except = done('Accepting', 'cp1', 'cp2', 'cp3', 'w1');
    const decision = decide(atStart('Accepting', { workers: 8, except }));

    expect(decision).toMatchObject({
      effect: { kind: 'apply-configs', machines: ['w2', 'w3', 'w4', 'w5', 'w6'], stage: 'Accepting' },
      message: 'w2, w3, w4, w5, w6: applying the Accepting config',
    });
    expect(decision.kind === 'act' && decision.mark?.applied?.map((each) => each.machine)).toEqual([
      'w2',
      'w3',
      'w4',
      'w5',
      'w6',
    ]);
  });

  it('updates the remaining workers in a smaller last batch', () => {
    const except = done('Accepting', 'cp1', 'cp2', 'cp3', 'w1', 'w2');

    expect(decide(atStart('Accepting', { workers: 4, except }))).toMatchObject({
      effect: { kind: 'apply-configs', machines: ['w3', 'w4'] },
    });
  });

  it('updates no worker until every control plane is verified', () => {
    const except = {
      ...done('Accepting', 'cp1', 'cp2'),
      cp3: { stands: 'Accepting', apiServer: 'failing: etcd' } as const,
    };
    const applied = [wasTold('cp3', 'Accepting', { appliedAt: ago(10) })];

    expect(decide(atStart('Accepting', { except, status: { applied } }))).toMatchObject({
      kind: 'wait',
      reason: 'ProvingMachine',
      message: 'cp3: its kube-apiserver does not answer /readyz: failing: etcd',
    });
  });

  it('updates a node that joined during the stage', () => {
    const except = { cp2: { stands: 'Before' } as const };

    expect(decide(anObservation({ except }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'cp2', stage: 'Accepting' },
    });
  });

  it('ends when every node has reached the stage and is verified', () => {
    expect(pass(contextOf(anObservation()))).toBeUndefined();
  });

  it('skips workers if the targets affect only control planes', () => {
    const observation = atStart('Accepting', { targets: ['etcd'], except: done('Accepting', 'cp1', 'cp2', 'cp3') });

    expect(pass(contextOf(observation))).toBeUndefined();
  });
});

describe('the gates of the config rollout', () => {
  const inTheWay: [string, ObservationOptions, string, string][] = [
    [
      'a machine that does not answer',
      { except: { w1: { unknown: 'unreachable' } } },
      'MachineUnknown',
      'w1 (10.0.0.1): connection refused',
    ],
    [
      'a list of machines that is not complete',
      { machinesIncomplete: 'no API server listed the Nodes' },
      'MachineListIncomplete',
      'no API server listed the Nodes',
    ],
    [
      'a config change outside Ichor',
      { except: { cp3: { standing: { talos: { stage: 'Foreign', why: 'it accepts eeeeeeeeeeeeeeee' } } } } },
      'ForeignConfiguration',
      'cp3, talos: it accepts eeeeeeeeeeeeeeee',
    ],
    [
      'an etcd member that is not healthy',
      { except: { cp3: { talos: { etcdService: { running: true, healthy: false } } } } },
      'EtcdNotWhole',
      'etcd on cp3 is running but not healthy; expected healthy',
    ],
    [
      'an alarm of etcd',
      { except: { cp2: { etcd: { alarms: ['CORRUPT'] } } } },
      'EtcdAlarm',
      'etcd on cp2 reports CORRUPT; expected no alarm',
    ],
    [
      'a kube-apiserver that is not ready',
      { except: { cp3: { apiServer: 'failing: etcd' } } },
      'ApiServerNotReady',
      'kube-apiserver on cp3: failing: etcd; expected /readyz to answer ok',
    ],
    [
      'a Node that is not Ready',
      { except: { w1: { node: { ready: false, readyMessage: 'kubelet stopped posting' } } } },
      'NodeNotReady',
      'Node w1: kubelet stopped posting; expected Ready',
    ],
  ];

  it.each(inTheWay)('block the rollout given %s', (_what, options, reason, message) => {
    expect(withoutSubject(decide(atStart('Accepting', options)))).toEqual({
      kind: 'blocked',
      reason,
      message,
      recheckAfterMs: 30_000,
    });
  });

  it('block the update of workers while an etcd member is unhealthy', () => {
    const sick = { talos: { etcdService: { running: true, healthy: false } } };
    const except = { ...done('Accepting', 'cp1', 'cp2'), cp3: { stands: 'Accepting', ...sick } as const };

    expect(withoutSubject(decide(atStart('Accepting', { except })))).toEqual({
      kind: 'blocked',
      reason: 'EtcdNotWhole',
      message: 'etcd on cp3 is running but not healthy; expected healthy',
      recheckAfterMs: 30_000,
    });
  });
});

describe('the check for exactly one kube-apiserver before an apply', () => {
  it.each([
    ['2 kube-apiservers are running', ['ending', 'running']],
    ['no kube-apiserver is running', []],
  ])('withholds the config while %s', (found, instance) => {
    expect(decide(atStart('Accepting', { except: { cp1: { instance } } }))).toMatchObject({
      reason: 'ApiServerNotReady',
      message: `cp1: ${found}; expected exactly one before applying the config`,
    });
  });

  it.each([['talos'], ['etcd']] as const)('is skipped for the %s CA, which restarts no kube-apiserver', (target) => {
    const except = { cp1: { instance: ['ending', 'running'] } };

    expect(decide(atStart('Accepting', { targets: [target], except }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'cp1' },
    });
  });

  it('is skipped on workers', () => {
    const planes = done('Accepting', 'cp1', 'cp2', 'cp3');

    expect(decide(atStart('Accepting', { except: { ...planes, w1: { instance: undefined } } }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'w1' },
    });
  });

  it('allows zero kube-apiservers on a node that is two stages behind, which may need the new config to start one', () => {
    const except = { ...done('Issuing', 'cp1', 'cp3'), cp2: { stands: 'Before', instance: [] } } as const;

    expect(decide(atStart('Issuing', { stands: 'Issuing', except }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'cp2' },
    });
  });

  it('withholds the config while two kube-apiservers run, even on a node that is two stages behind', () => {
    const except = { ...done('Issuing', 'cp1', 'cp3'), cp2: { stands: 'Before', instance: ['a', 'b'] } } as const;

    expect(decide(atStart('Issuing', { stands: 'Issuing', except }))).toMatchObject({
      reason: 'ApiServerNotReady',
      message: 'cp2: 2 kube-apiservers are running; expected exactly one before applying the config',
    });
  });
});

describe('a node whose config is two stages behind the rotation, as after a disk restore,', () => {
  const notReady = { node: { ready: false, readyMessage: 'kubelet stopped posting' } };

  it('is updated although its Node is not Ready, because it needs the config to become Ready', () => {
    const except = { w1: { stands: 'Before', ...notReady } as const };

    expect(decide(anObservation({ stage: 'Issuing', except }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'w1', stage: 'Issuing' },
    });
  });

  it('does not delay the workers in Dropping if it is one of several control planes', () => {
    const except = { cp2: { stands: 'Before', ...notReady } as const };

    expect(decide(atStart('Dropping', { except }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'w1', stage: 'Dropping' },
    });
  });

  it('delays the workers in Dropping if it is the only control plane', () => {
    const except = { cp1: { stands: 'Before', ...notReady } as const };

    expect(decide(atStart('Dropping', { controlPlanes: 1, except }))).toMatchObject({ reason: 'NodeNotReady' });
  });

  it('is updated although its etcd and kube-apiserver are unhealthy, if the other control planes are healthy', () => {
    const sick = { talos: { etcdService: { running: true, healthy: false } }, apiServer: 'failing: etcd', ...notReady };
    const except = { cp3: { stands: 'Accepting', ...sick } as const };

    expect(decide(anObservation({ stage: 'Dropping', targets: ['etcd'], except }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'cp3', stage: 'Dropping' },
    });
  });

  it('is marked leftBehind in the status, because its etcd started with certificates that the other members reject', () => {
    const applied = (cp3: MachineOptions) => {
      const decision = decide(anObservation({ stage: 'Issuing', targets: ['etcd'], except: { cp3 } }));
      return decision.kind === 'act' ? decision.mark?.applied?.find(({ machine }) => machine === 'cp3') : undefined;
    };

    expect(applied({ stands: 'Before' })).toMatchObject({ leftBehind: true });
    expect(applied({ stands: 'Accepting' })).not.toHaveProperty('leftBehind');
  });

  it('is updated before the other control planes, whose updates would be blocked by its unhealthy etcd', () => {
    const etcdService = { running: true, healthy: false };
    const cp3 = { stands: 'Before', talos: { etcdService }, apiServer: 'failing: etcd' } as const;

    expect(decide(atStart('Dropping', { workers: 0, except: { cp3 } }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'cp3', stage: 'Dropping' },
    });
  });

  it('is updated alone and before the other workers, if it is a worker', () => {
    const except = { w1: { stands: 'Accepting' }, w2: { stands: 'Before', ...notReady } } as const;

    expect(decide(anObservation({ stage: 'Issuing', workers: 3, except }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'w2' },
    });
  });

  it.each<[string, Record<string, MachineOptions>, string]>([
    ['another Node is not Ready', { w2: notReady }, 'Node w2: kubelet stopped posting; expected Ready'],
    [
      'another member of etcd is not healthy',
      { cp2: { talos: { etcdService: { running: true, healthy: false } } } },
      'etcd on cp2 is running but not healthy; expected healthy',
    ],
    ['a machine does not answer', { w2: { unknown: 'unreachable' } }, 'w2 (10.0.0.2): connection refused'],
  ])('is not updated while %s', (_what, others, message) => {
    const except = { ...others, w1: { stands: 'Before', ...notReady } as const };

    expect(decide(anObservation({ stage: 'Issuing', targets: ['talos', 'etcd'], workers: 2, except }))).toMatchObject({
      kind: 'blocked',
      message,
    });
  });

  it('differs from a node that is one stage behind, which blocks the rotation if it is NotReady', () => {
    const except = { w1: { stands: 'Accepting', ...notReady } as const };

    expect(decide(anObservation({ stage: 'Issuing', except }))).toMatchObject({
      kind: 'blocked',
      reason: 'NodeNotReady',
    });
  });
});

describe('isBehind, which tells whether a node still needs the config of the current stage,', () => {
  function behind(stage: 'Accepting' | 'Issuing' | 'Dropping', targets: readonly CaTarget[], options: MachineOptions) {
    const context = contextOf(
      anObservation({ stage, targets, controlPlanes: 1, workers: 0, except: { cp1: options } }),
    );
    const [machine] = context.observation.machines;
    if (machine?.talos.known !== true) throw new Error('cp1 is known');
    return isBehind(context, { ...machine, talos: machine.talos });
  }

  it.each([
    ['Before', [true, true, true]],
    ['Accepting', [false, true, true]],
    ['Issuing', [false, false, true]],
    ['Dropping', [false, false, false]],
  ] as const)('for a node at %s returns %j in Accepting, Issuing and Dropping', (stands, expected) => {
    expect(
      (['Accepting', 'Issuing', 'Dropping'] as const).map((stage) => behind(stage, ['talos'], { stands })),
    ).toEqual(expected);
  });

  it('is true if any one of the rotated CAs is at an earlier stage on the node', () => {
    expect(behind('Issuing', ['talos', 'etcd'], { standing: { etcd: { stage: 'Accepting' } } })).toBe(true);
  });

  it('ignores a target that is not rotated', () => {
    expect(behind('Issuing', ['talos'], { standing: { etcd: { stage: 'Before' } } })).toBe(false);
  });
});

describe('a node that has the config of the current stage', () => {
  it('does not get that config a second time', () => {
    const except = { cp1: { stands: 'Accepting', instance: 'container-2' } } as const;
    const status = { applied: [wasTold('cp1', 'Accepting', { bootID: 'boot-1', apiServerInstance: 'container-1' })] };

    expect(decide(atStart('Accepting', { except, status }))).toMatchObject({ effect: { machine: 'cp2' } });
  });
});
