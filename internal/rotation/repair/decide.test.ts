import { describe, expect, it } from 'vitest';
import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import { aCluster, type MachineOptions } from '../../../test/builders/machine.ts';
import { ago, anObservation, wasTold } from '../../../test/builders/rotation.ts';
import { NEW, OLD, print } from '../../../test/builders/rotation-material.ts';
import { decide as decideAny } from '../decide.ts';
import { contextOf } from '../tracks.ts';
import { updatedRecord } from './record.ts';

/** The bundle holds the `OLD` CAs here, and the `NEW` ones are revoked. */
const ACCEPTS: MachineOptions = { targets: ['kubernetes'], runs: 'Accepting' };
const STALE: MachineOptions = { targets: CA_TARGETS, runs: 'Dropping' };
const NO_LEADER: MachineOptions = { etcd: { leaderId: undefined } };
const CUT_OFF: MachineOptions = { ...STALE, ...NO_LEADER, apiServer: 'failing: etcd', node: { ready: false } };

function observe(nodes, { record = {}, status = {}, client = [OLD.kubernetes] } = {}) {
  const except = Object.fromEntries(['cp1', 'cp2', 'cp3', 'w1'].map((name) => [name, { boot: name, ...nodes[name] }]));
  const observation = anObservation({
    machines: aCluster({ except }),
    spec: { type: 'Repair' },
    status: { targets: [], certificates: [], applied: [], ...status },
    store: { material: undefined },
    kubernetes: { authentication: { known: true, value: { present: true, uid: 'uid', client, requestheader: [] } } },
  });
  const repair = {
    record: { abandoned: [], rebootRequired: [], rebootIfDown: [], staleTokenIds: [], ...record },
    revoked: new Map(Object.values(NEW).map((ca) => [ca, 'retired'])),
    current: OLD,
    ...{ secrets: [], expendableKeys: new Set(), unloaded: new Map(), unread: new Map(), earlier: new Set() },
  };
  const restored = (status.applied ?? []).map(({ bootID }) => ({ bootID, targets: ['kubernetes'] }));
  const { operation } = observation;
  return { ...observation, repair, operation: { ...operation, status: { ...operation.status, repair: { restored } } } };
}

/** Runs `decide` for a repair whose stored state is already up to date with the nodes. */
function decide(nodes, given = {}) {
  const observation = observe(nodes, given);
  return decideAny({
    ...observation,
    repair: { ...observation.repair, record: updatedRecord(contextOf(observation)) },
  });
}

const sent = (secondsAgo, apiServerInstance = undefined) => ({
  status: {
    applied: [
      wasTold('cp1', 'Accepting', {
        bootID: 'cp1',
        configDigest: 'before',
        apiServerInstance,
        kubeletRestarted: true,
        appliedAt: ago(secondsAgo),
      }),
    ],
  },
});
const record = { rebootRequired: ['cp1'] };
const drained = { etcdDraining: 'cp1', drainStartedAt: ago(5) };
const rebooting = { ...drained, etcdRebooting: 'cp1', etcdRebootBootID: 'cp1', etcdRestartedAt: ago(1) };
const cordoned: MachineOptions = { node: { cordoned: true, cordonedByUs: true } };

describe('a repair', () => {
  it('does not remove a trusted CA that the user added', () => {
    expect(decide({ cp1: { pki: { talosRootAccepted: [OLD.talos, print('77')] } } })).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Finalizing' },
    });
  });

  it('has nothing to do for a staged config on a node without drift', () => {
    expect(decide({ w1: { talos: { keptDigest: 'other' } } })).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Finalizing' },
    });
  });

  it.each([
    ['a cut-off node before any other', { cp1: ACCEPTS, cp3: CUT_OFF }, {}, 'apply-config', 'cp3'],
    [
      'a cut-off majority, which cannot be healthy first',
      { cp1: NO_LEADER, cp2: CUT_OFF, cp3: CUT_OFF },
      {},
      'apply-config',
      'cp2',
    ],
    ['control planes before workers', { w1: ACCEPTS, cp2: ACCEPTS }, {}, 'apply-config', 'cp2'],
    ['a cordon before a reboot', {}, { record }, 'cordon', 'cp1'],
    [
      'the reboot of a drained node',
      { cp1: cordoned },
      { record, status: { ...drained, etcdForfeited: 'cp1' } },
      'reboot',
      'cp1',
    ],
    [
      'the uncordon after a new boot',
      { cp1: { ...cordoned, boot: 'next' } },
      { record, status: rebooting },
      'uncordon',
      'cp1',
    ],
  ])('chooses the next node and action: %s', (_name, nodes, given, kind, machine) => {
    expect(decide(nodes, given)).toMatchObject({ effect: { kind, machine } });
  });

  it('stops the drain of a node whose reboot would cost quorum', () => {
    expect(decide({ cp1: cordoned, cp2: NO_LEADER }, { record, status: drained })).toMatchObject({
      effect: { kind: 'update-status' },
      mark: { drainStall: { machine: 'cp1', message: expect.stringContaining('cp2') } },
    });
  });

  it.each([
    ['another API server is down', { cp1: ACCEPTS, cp2: { apiServer: 'failing' } }, {}, 'cp2'],
    ['a node is unreachable', { cp1: ACCEPTS, w1: { unknown: 'unreachable' } }, {}, 'w1'],
    ['a config is staged', { cp1: { ...ACCEPTS, talos: { keptDigest: 'other' } } }, {}, 'staged'],
    ['a config is not loaded yet', { cp1: ACCEPTS, cp2: CUT_OFF }, sent(5), 'cp1 has not loaded'],
    [
      'the old API server still runs',
      { cp1: { instance: 'old' }, cp2: ACCEPTS },
      sent(500, 'old'),
      'still container old',
    ],
    ['a reboot may still arrive', { cp1: cordoned }, { record, status: rebooting }, 'still reports boot'],
  ])('changes no node while %s', (_name, nodes, given, message) => {
    expect(decide(nodes, given)).toMatchObject({
      kind: expect.stringMatching(/wait|blocked/),
      message: expect.stringContaining(message),
    });
  });

  it.each([
    ['under its name', ['cp1']],
    ['under its address, while Kubernetes listed no nodes', ['10.5.0.1']],
    ['under both', ['cp1', '10.5.0.1']],
  ])('waits for a new API server, although the old one is ready, on a node that got its CA %s', (_how, names) => {
    const { mark } = decide({ cp1: { targets: ['kubernetes'], runs: 'Dropping', instance: 'old' } });
    const last = { ...mark.applied[0], machine: names.at(-1), configDigest: 'before' };
    const earlier = names.slice(0, -1).map((name) => wasTold(name, 'Accepting', { bootID: 'cp1' }));
    const status = { applied: [...earlier, last] };
    const kubelet = { running: true, healthy: true, startedAt: Date.parse(ago(0)) };

    expect(decide({ cp1: { instance: 'old', talos: { kubelet } } }, { status })).toMatchObject({
      kind: 'wait',
      message: expect.stringContaining('kube-apiserver'),
    });
    expect(decide({ cp1: { instance: 'new', talos: { kubelet } } }, { status })).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Finalizing' },
    });
  });

  it('keeps the name of an apply while the nodes are known only by address, or after another boot', () => {
    const applied = [wasTold('cp0', 'Accepting', { bootID: 'cp1' }), wasTold('10.5.0.2', 'Accepting', { bootID: 'x' })];
    const observation = observe({}, { status: { applied } });
    const names = (seen) => contextOf(seen).status.applied.map(({ machine }) => machine);

    expect(names(observation)).toEqual(['cp1', '10.5.0.2']);
    expect(names({ ...observation, machinesIncomplete: 'no API server' })).toEqual(['cp0', '10.5.0.2']);
  });

  it.each([
    ["neither the bundle's nor a retired one", { cp1: { ...ACCEPTS, pki: { kubernetesIssuing: print('77') } } }],
    ['working quorum on a revoked CA', { cp1: STALE, cp2: STALE }],
  ])('refuses drift that it cannot fix safely, with the message "%s"', (message, nodes) => {
    expect(decide(nodes)).toMatchObject({ reason: 'RepairRefused', message: expect.stringContaining(message) });
  });

  it('records that a reboot is needed before it removes a second etcd CA from a node', () => {
    const cp1 = { targets: ['etcd'], runs: 'Accepting', standing: { etcd: { stage: 'Foreign', why: '' } } };

    expect(decideAny(observe({ cp1 }))).toMatchObject({ effect: { record: { rebootRequired: ['cp1'] } } });
    expect(decide({ cp1 })).toMatchObject({ effect: { kind: 'apply-config', machine: 'cp1' } });
  });

  it('removes a revoked CA from what extension API servers trust', () => {
    expect(decide({}, { client: [OLD.kubernetes, NEW.kubernetes] })).toMatchObject({
      effect: { kind: 'reset-authentication' },
    });
  });
});

describe('after a restore of etcd', () => {
  const service = (startedAt) => ({ running: true, healthy: true, startedAt });
  const plane = { talos: { etcdService: service(2_000) } };
  const nodes = (startedAt, node = {}) => ({
    cp1: plane,
    cp2: plane,
    cp3: plane,
    w1: { talos: { kubelet: service(startedAt) }, node },
  });
  const oldCa = { client: [OLD.kubernetes, NEW.kubernetes] };
  const noted = { record: { restore: { etcdStartedAt: 2_000, kubelets: ['w1 1000'] } } };

  it.each([
    ['its Node shows an earlier boot', nodes(1_000, { bootId: 'earlier' }), {}],
    ['the snapshot brought an old CA back', nodes(1_000), oldCa],
    ['the repair has removed the signs', nodes(1_000), noted],
  ])('a repair restarts a kubelet that kept running if %s', (_sign, machines, given) => {
    expect(decide(machines, given).effect).toEqual({ kind: 'restart-kubelet', machine: 'w1' });
  });

  it.each([
    ['nothing shows a restore', nodes(1_000), {}],
    ['it started after etcd', nodes(3_000, { bootId: 'earlier' }), oldCa],
    ['it was restarted, and its clock is behind', nodes(1_500), { ...oldCa, ...noted }],
    ["a control plane's config explains the old CA", { ...nodes(1_000), cp1: { ...plane, ...ACCEPTS } }, oldCa],
  ])('a repair leaves a kubelet alone if %s', (_why, machines, given) => {
    expect(updatedRecord(contextOf(observe(machines, given))).restore?.kubelets ?? []).toEqual([]);
  });
});
