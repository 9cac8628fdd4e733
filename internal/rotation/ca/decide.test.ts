import { describe, expect, it } from 'vitest';
import type { CaStage, CaTarget } from '../../../api/v1alpha1/index.ts';
import { aCondition, ago, anObservation, type ObservationOptions } from '../../../test/builders/rotation.ts';
import { material } from '../../../test/builders/rotation-material.ts';
import { decide } from '../decide.ts';
import { needsOf, targetsOf } from './needs.ts';

const ALL = ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'] as const;
const UNDER_WAY = ['Accepting', 'AwaitingCredentials', 'Issuing', 'Dropping', 'Finalizing'] as const;

describe('the stage of a CA rotation', () => {
  const order: [readonly CaTarget[], string][] = [
    [['talos'], 'Pending > Accepting > AwaitingCredentials > Issuing > Dropping > Finalizing > Done'],
    [['kubernetes'], 'Pending > Accepting > AwaitingCredentials > Issuing > Dropping > Finalizing > Done'],
    [['etcd'], 'Pending > Accepting > Issuing > Dropping > Finalizing > Done'],
    [['kubernetes-aggregator'], 'Pending > Accepting > Issuing > Dropping > Finalizing > Done'],
    [['etcd', 'kubernetes-aggregator'], 'Pending > Accepting > Issuing > Dropping > Finalizing > Done'],
    [['talos', 'etcd'], 'Pending > Accepting > AwaitingCredentials > Issuing > Dropping > Finalizing > Done'],
    [ALL, 'Pending > Accepting > AwaitingCredentials > Issuing > Dropping > Finalizing > Done'],
  ];

  it.each(order)('runs from Pending to Done through the stages that the targets %j need', (targets, expected) => {
    const seen: CaStage[] = ['Pending'];
    for (let stage = seen.at(-1); stage !== undefined && stage !== 'Done' && seen.length < 10; stage = seen.at(-1)) {
      const store = stage === 'Pending' ? { material: material(targets) } : {};
      const decision = decide(anObservation({ stage, targets, store }));
      if (decision.kind !== 'act' || decision.effect.kind !== 'enter-stage') throw new Error(decision.message);
      seen.push(decision.effect.stage);
    }

    expect(seen.join(' > ')).toBe(expected);
  });

  it.each(UNDER_WAY)('advances from %s once that stage is verified', (stage) => {
    const decision = decide(anObservation({ stage, targets: ['talos'] }));

    const next = {
      Accepting: 'AwaitingCredentials',
      AwaitingCredentials: 'Issuing',
      Issuing: 'Dropping',
      Dropping: 'Finalizing',
      Finalizing: 'Done',
    } as const;
    expect(decision).toEqual({
      kind: 'act',
      effect: { kind: 'enter-stage', stage: next[stage] },
      ...(stage === 'Finalizing'
        ? { reason: 'Completed', message: 'talos: nothing is left on the old certificate authorities' }
        : { reason: 'StageProved', message: `${stage} is verified on every node; entering ${next[stage]}` }),
    });
  });
});

describe('the next step of a CA rotation', () => {
  type Expected = readonly [kind: string, reason: string];
  const situations: readonly [string, ObservationOptions, Readonly<Partial<Record<CaStage, Expected>>>, Expected][] = [
    ['a worker does not answer', { except: { w1: { unknown: 'unreachable' } } }, {}, ['blocked', 'MachineUnknown']],
    [
      'a machine shows an unknown certificate',
      { except: { cp1: { unknown: 'untrusted' } } },
      {},
      ['blocked', 'MachineUntrusted'],
    ],
    [
      'a machine waits in maintenance',
      { except: { cp3: { unknown: 'maintenance' } } },
      {},
      ['blocked', 'MachineInMaintenance'],
    ],
    [
      'the list of machines may be incomplete',
      { machinesIncomplete: 'no list' },
      {},
      ['blocked', 'MachineListIncomplete'],
    ],
    ['etcd raised an alarm', { except: { cp2: { etcd: { alarms: ['NOSPACE'] } } } }, {}, ['blocked', 'EtcdAlarm']],
    ['a member of etcd is missing', { except: { cp2: { etcd: { members: [] } } } }, {}, ['blocked', 'EtcdNotWhole']],
    ['a Node is not Ready', { except: { w1: { node: { ready: false } } } }, {}, ['blocked', 'NodeNotReady']],
    [
      'a kube-apiserver is not ready',
      { except: { cp2: { apiServer: 'failing: etcd' } } },
      { Pending: ['blocked', 'ApiServerNotReady'] },
      ['blocked', 'ProvingMachine'],
    ],
    [
      'somebody edited a configuration',
      { except: { w1: { standing: { talos: { stage: 'Foreign', why: 'edited' } } } } },
      { Pending: ['blocked', 'BundleMismatch'] },
      ['blocked', 'ForeignConfiguration'],
    ],
    [
      'a node has not loaded the CAs of the stage',
      { except: { cp2: { pki: { talosAccepted: [] } } } },
      { Pending: ['act', 'RecordWritten'] },
      ['blocked', 'ProvingMachine'],
    ],
    [
      'a control plane pod is not ready',
      { kubernetes: { unreadyControlPlanePods: { known: true, value: ['kube-scheduler-cp1'] } } },
      { Pending: ['act', 'RecordWritten'] },
      ['blocked', 'ControlPlanePodNotReady'],
    ],
    ['the operation is paused', { paused: true }, {}, ['wait', 'PausedByUser']],
    [
      'nobody has acknowledged the hand-off',
      { annotations: { 'ichor.maesh.dev/credentials-handoff': 'another token' } },
      {
        Pending: ['act', 'RecordWritten'],
        AwaitingCredentials: ['wait', 'AwaitingCredentials'],
        Finalizing: ['act', 'Completed'],
      },
      ['act', 'StageProved'],
    ],
    [
      'the record is gone',
      { store: { material: undefined } },
      { Pending: ['act', 'RecordWritten'] },
      ['blocked', 'RecordLost'],
    ],
    [
      'there is another operation',
      { store: { otherOperations: ['rotate-0'] } },
      { Pending: ['blocked', 'ForeignOperation'], Finalizing: ['act', 'Completed'] },
      ['act', 'StageProved'],
    ],
    [
      'there are two control planes',
      { controlPlanes: 2, targets: ['talos', 'etcd'] },
      { Pending: ['blocked', 'ClusterTransitioning'], Finalizing: ['act', 'Completed'] },
      ['act', 'StageProved'],
    ],
    [
      'a machine joined with the old configuration',
      { except: { w1: { stands: 'Before' } } },
      { Pending: ['act', 'RecordWritten'] },
      ['act', 'ApplyingConfiguration'],
    ],
    [
      'somebody cordoned a Node',
      { except: { w1: { node: { cordoned: true } } } },
      { Pending: ['act', 'RecordWritten'], Finalizing: ['act', 'Completed'] },
      ['act', 'StageProved'],
    ],
    [
      'the operation is deleted',
      { deleted: true },
      {
        Pending: ['act', 'Abandoning'],
        Issuing: ['act', 'PastPointOfNoReturn'],
        Dropping: ['act', 'PastPointOfNoReturn'],
        Finalizing: ['act', 'PastPointOfNoReturn'],
      },
      ['act', 'Reverting'],
    ],
    [
      'a request may still take effect',
      { status: { inFlight: [{ machine: 'cp1', call: 'apply', bootID: 'boot-1', deadline: ago(0) }] } },
      {},
      ['wait', 'NotQuiescent'],
    ],
  ];

  const rows = situations.flatMap(([what, options, special, otherwise]) =>
    (['Pending', ...UNDER_WAY] as const).map((stage) => [stage, what, options, special[stage] ?? otherwise] as const),
  );

  it.each(rows)('is to act, wait or block as expected in stage %s when %s', (stage, _what, options, [kind, reason]) => {
    const decision = decide(anObservation({ stage, ...options }));

    expect([decision.kind, decision.reason]).toEqual([kind, reason]);
  });

  it.each(situations)('is to do nothing in Done when %s', (_what, options) => {
    const observation = anObservation({ stage: 'Done', ...options, store: { material: undefined } });
    const metadata = { ...observation.operation.metadata, finalizers: [] };

    expect(decide({ ...observation, operation: { ...observation.operation, metadata } })).toEqual({
      kind: 'done',
      reason: 'Completed',
      message: 'not started',
    });
  });
});

describe('the cleanup after a CA rotation', () => {
  it('resumes after a crash between entering the Done stage and removing the rotation record', () => {
    expect(decide(anObservation({ stage: 'Done', targets: ['talos'] }))).toEqual({
      kind: 'act',
      effect: { kind: 'complete' },
      reason: 'Completed',
      message: 'not started',
    });
  });

  it("resumes after a crash between removing the rotation record and releasing the operation's finalizer", () => {
    expect(decide(anObservation({ stage: 'Done', store: { material: undefined } }))).toMatchObject({
      effect: { kind: 'complete' },
    });
  });

  it("removes a leftover rotation record even if the operation's finalizer is already gone", () => {
    const observation = anObservation({ stage: 'Done', targets: ['talos'] });
    const metadata = { ...observation.operation.metadata, finalizers: [] };

    expect(decide({ ...observation, operation: { ...observation.operation, metadata } })).toMatchObject({
      effect: { kind: 'complete' },
    });
  });
});

describe('the cleanup after a CA rotation, when an older secrets.yaml was restored', () => {
  it('keeps the rotation record, which is the only copy of the secrets in use', () => {
    const targets = ['talos', 'etcd'] as const;

    expect(decide(anObservation({ stage: 'Done', targets, store: { bundleReplaced: false } }))).toEqual({
      kind: 'blocked',
      reason: 'BundleMismatch',
      message:
        'the rotation is done, and secrets.yaml does not hold its new secrets (talos, etcd); Ichor keeps the record until it does',
      recheckAfterMs: 30_000,
    });
  });

  it("releases the operation's finalizer if the rotation record is already gone", () => {
    const store = { material: undefined, bundleReplaced: false };

    expect(decide(anObservation({ stage: 'Done', store }))).toMatchObject({ effect: { kind: 'complete' } });
  });
});

describe('deleting the operation of a CA rotation', () => {
  it.each(['Pending', 'Accepting', 'AwaitingCredentials'] as const)('aborts the rotation in %s', (stage) => {
    expect(decide(anObservation({ stage, targets: ALL, deleted: true, stands: 'Before' }))).toEqual({
      kind: 'act',
      effect: { kind: 'abandon', uncordon: [] },
      reason: 'Abandoning',
      message: `aborted in ${stage}: the old CAs still issue all certificates`,
    });
  });

  it('aborts the rotation in Issuing if only the Talos and aggregator CAs are replaced', () => {
    expect(
      decide(
        anObservation({
          stage: 'Issuing',
          targets: ['talos', 'kubernetes-aggregator'],
          deleted: true,
          stands: 'Before',
        }),
      ),
    ).toMatchObject({
      effect: { kind: 'abandon' },
      message: 'aborted in Issuing: every node still trusts the old CAs',
    });
  });

  it.each([
    ['kubernetes', 'certificates of the new kubernetes CA are already in use'],
    ['etcd', 'certificates of the new etcd CA are already in use'],
  ] as const)('is refused in Issuing with the target %s, and sets DeletionHeld', (target, why) => {
    const message = `in Issuing it is too late to roll back: ${why}`;

    expect(decide(anObservation({ stage: 'Issuing', targets: ['talos', target], deleted: true }))).toEqual({
      kind: 'act',
      effect: { kind: 'update-status' },
      reason: 'PastPointOfNoReturn',
      message,
      conditions: [{ type: 'DeletionHeld', status: 'True', reason: 'PastPointOfNoReturn', message }],
    });
  });

  it.each(['Dropping', 'Finalizing'] as const)('is refused in %s, and the rotation continues', (stage) => {
    const conditions = [aCondition('DeletionHeld', 'True', 60), aCondition('AuthenticationReset', 'True', 1000)];

    expect(decide(anObservation({ stage, targets: ['kubernetes'], deleted: true, conditions }))).toMatchObject({
      effect: { kind: 'enter-stage' },
    });
  });

  it('uncordons the control plane that was rebooting, even if its Node cannot be read', () => {
    const status = {
      etcdRebooting: 'cp2',
      etcdRebootBootID: 'boot-1',
      etcdRestartedAt: ago(30),
      etcdRebootSince: ago(30),
    };
    const except = { cp2: { unknown: 'unreachable', node: 'unknown' } } as const;
    const observation = anObservation({ targets: ['etcd'], deleted: true, status, except, stands: 'Before' });

    expect(decide(observation)).toMatchObject({ kind: 'wait', reason: 'MachineUnknown' });
    expect(decide({ ...observation, now: observation.now + 300_000 })).toMatchObject({
      effect: { kind: 'abandon', uncordon: ['cp2'] },
    });
  });

  it('uncordons whatever this rotation cordoned, and nothing else', () => {
    const except = {
      cp1: { node: { cordoned: true, cordonedByUs: true } },
      w1: { node: { cordoned: true } },
    };

    expect(
      decide(
        anObservation({ targets: ['etcd'], deleted: true, except, status: { etcdDraining: 'cp3' }, stands: 'Before' }),
      ),
    ).toMatchObject({
      effect: { kind: 'abandon', uncordon: ['cp1', 'cp3'] },
    });
  });

  it('aborts the rotation even if it is paused, is blocked and has lost its rotation record', () => {
    const options = {
      deleted: true,
      paused: true,
      store: { material: undefined },
      machinesIncomplete: 'no list',
      stands: 'Before',
    } as const;

    expect(decide(anObservation(options))).toMatchObject({ effect: { kind: 'abandon' } });
  });
});

describe('a paused CA rotation', () => {
  it('reports that nothing more changes, and rechecks in five seconds', () => {
    expect(decide(anObservation({ paused: true }))).toEqual({
      kind: 'wait',
      reason: 'PausedByUser',
      message: 'paused; nothing more changes until you resume',
      recheckAfterMs: 5000,
    });
  });
});

describe('the targets of a CA rotation', () => {
  const operation = (targets: CaTarget[]) => anObservation({ stage: 'Pending', targets }).operation;
  const store = anObservation({ stage: 'Pending' }).store;

  it('default to talos and kubernetes if the spec lists none', () => {
    expect(targetsOf({ operation: operation([]), store })).toEqual(['talos', 'kubernetes']);
  });

  it('are talos and kubernetes if the spec has no caRotation', () => {
    const { caRotation: _none, ...spec } = operation([]).spec;

    expect(targetsOf({ operation: { ...operation([]), spec }, store })).toEqual(['talos', 'kubernetes']);
  });

  it('come from the spec, deduplicated and in a fixed order, until the rotation record is written', () => {
    expect(targetsOf({ operation: operation(['etcd', 'talos', 'etcd']), store })).toEqual(['talos', 'etcd']);
  });

  it('come from the rotation record once it is written, whatever the spec says', () => {
    const recorded = { ...store, material: material(['kubernetes-aggregator']) };

    expect(targetsOf({ operation: operation(['talos']), store: recorded })).toEqual(['kubernetes-aggregator']);
  });
});

describe('needsOf, which selects what to read from the cluster,', () => {
  function needs(stage: CaStage, targets: readonly CaTarget[], options: ObservationOptions = {}) {
    const read = needsOf(anObservation({ stage, targets, ...options }));
    return Object.entries(read).flatMap(([name, value]) => (value === true && name !== 'rebootRisks' ? [name] : []));
  }

  it.each([
    ['etcd', true],
    ['talos', false],
  ] as const)('requests the pre-reboot checks only for a CA that needs reboots (%s: %s)', (target, expected) => {
    expect(needsOf(anObservation({ stage: 'Pending', targets: [target] })).rebootRisks).toBe(expected);
  });

  it.each([
    ['Pending', ALL, ['etcdPorts', 'rootCaBundle', 'unlisted', 'controlPlanePods']],
    ['Accepting', ALL, ['authentication', 'rootCaBundle', 'stalePods', 'unlisted', 'controlPlanePods']],
    ['AwaitingCredentials', ALL, ['authentication', 'rootCaBundle', 'stalePods', 'unlisted', 'controlPlanePods']],
    [
      'Issuing',
      ALL,
      ['etcdServed', 'rootCa', 'rootCaBundle', 'stalePods', 'talosAccess', 'unlisted', 'controlPlanePods'],
    ],
    ['Dropping', ALL, ['authentication', 'controllerManager', 'unlisted', 'controlPlanePods']],
    ['Dropping', ['etcd'], ['controlPlanePods']],
    ['Finalizing', ALL, ['authentication', 'rootCaBundle', 'stalePods', 'unlisted', 'controlPlanePods', 'refusals']],
    ['Done', ALL, []],
    ['Accepting', ['talos'], ['unlisted', 'controlPlanePods']],
    ['Issuing', ['talos'], ['talosAccess', 'unlisted', 'controlPlanePods']],
    ['Finalizing', ['etcd'], ['controlPlanePods', 'refusals']],
    [
      'Finalizing',
      ['kubernetes'],
      ['authentication', 'rootCaBundle', 'stalePods', 'unlisted', 'controlPlanePods', 'refusals'],
    ],
    ['Finalizing', ['kubernetes-aggregator'], ['authentication', 'controlPlanePods', 'refusals']],
  ] as const)('lists what to observe in %s for the targets %j', (stage, targets, expected) => {
    expect(needs(stage, targets)).toEqual(expected);
  });

  it('does not request probes with the old credentials before the bundle is replaced', () => {
    expect(needs('Finalizing', ['talos'], { store: { bundleReplaced: false } })).toEqual([
      'unlisted',
      'controlPlanePods',
    ]);
  });

  it('requests nothing in the Done stage', () => {
    expect(needs('Done', ['talos'], { store: { bundleReplaced: true } })).toEqual([]);
  });

  it('requests the pods of the node that is being drained', () => {
    expect(needsOf(anObservation({ status: { etcdDraining: 'cp2' } })).draining).toBe('cp2');
  });
});
