import { describe, expect, it } from 'vitest';
import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import { aCluster, type MachineOptions } from '../../../test/builders/machine.ts';
import { anObservation, NOW } from '../../../test/builders/rotation.ts';
import { NEW, OLD, print } from '../../../test/builders/rotation-material.ts';
import { decideRepair } from './decide.ts';
import type { RepairDecision, RepairRecord } from './model.ts';

/** The bundle holds the `OLD` CAs here, and the `NEW` ones are revoked. */
const ACCEPTS: MachineOptions = { targets: ['kubernetes'], runs: 'Accepting' };
const STALE: MachineOptions = { targets: CA_TARGETS, runs: 'Dropping' };
const NO_LEADER: MachineOptions = { etcd: { leaderId: undefined } };
const CUT_OFF: MachineOptions = { ...STALE, ...NO_LEADER, apiServer: 'failing: etcd', node: { ready: false } };

function decide(
  nodes: Record<string, MachineOptions>,
  record: Partial<RepairRecord> = {},
  client = [OLD.kubernetes],
): RepairDecision {
  const except = Object.fromEntries(['cp1', 'cp2', 'cp3', 'w1'].map((name) => [name, { boot: name, ...nodes[name] }]));
  const kubernetes = {
    authentication: { known: true, value: { present: true, uid: 'uid', client, requestheader: [] } },
    draining: { known: true, value: [] },
  } as const;
  return decideRepair({
    observation: anObservation({ stage: 'Pending', targets: CA_TARGETS, machines: aCluster({ except }), kubernetes }),
    record: { abandoned: [], rebootRequired: [], sent: {}, ...record },
    revoked: new Map(Object.values(NEW).map((ca) => [ca, 'retired'])),
    current: OLD,
    join: new Map(Object.keys(except).map((name) => [name, { targets: [] }])),
    skipReboots: false,
  });
}

const sent = (secondsAgo: number, apiServers: string[] = []): Partial<RepairRecord> => ({
  sent: { cp1: { at: NOW - secondsAgo * 1_000, targets: ['kubernetes'], apiServers, mayNeedReboot: false } },
});
const reboot = { node: 'cp1', bootId: 'cp1', since: NOW };
const cordoned: MachineOptions = { node: { cordoned: true, cordonedByUs: true } };

describe('decideRepair', () => {
  it('leaves an accepted CA that the user added', () => {
    expect(decide({ cp1: { pki: { talosRootAccepted: [OLD.talos, print('77')] } } })).toEqual({ kind: 'done' });
  });

  it.each<[string, Record<string, MachineOptions>, Partial<RepairRecord>, string, string]>([
    ['a cut-off node before any other', { cp1: ACCEPTS, cp3: CUT_OFF }, {}, 'restore-config', 'cp3'],
    [
      'a cut-off majority, which cannot be healthy first',
      { cp1: NO_LEADER, cp2: CUT_OFF, cp3: CUT_OFF },
      {},
      'restore-config',
      'cp2',
    ],
    ['control planes before workers', { w1: ACCEPTS, cp2: ACCEPTS }, {}, 'restore-config', 'cp2'],
    ['a cordon before a reboot', {}, { reboot }, 'cordon', 'cp1'],
    ['the reboot of a drained node', { cp1: cordoned }, { reboot }, 'reboot', 'cp1'],
    ['the uncordon after a new boot', { cp1: { ...cordoned, boot: 'next' } }, { reboot }, 'uncordon', 'cp1'],
  ])('chooses %s', (_name, nodes, record, kind, machine) => {
    expect(decide(nodes, record)).toMatchObject({ effect: { kind, machine } });
  });

  it.each<[string, Record<string, MachineOptions>, Partial<RepairRecord>, string]>([
    ['another API server is down', { cp1: ACCEPTS, cp2: { apiServer: 'failing' } }, {}, 'cp2'],
    ['a node is unreachable', { cp1: ACCEPTS, w1: { unknown: 'unreachable' } }, {}, 'w1'],
    ['a config is staged', { cp1: { ...ACCEPTS, talos: { keptDigest: 'other' } } }, {}, 'staged'],
    ['a config may still arrive', { cp1: ACCEPTS, cp2: CUT_OFF }, sent(99), 'cp1 has not loaded'],
    ['the old API server still runs', { cp1: { instance: 'old' }, cp2: ACCEPTS }, sent(500, ['old']), 'not restarted'],
    [
      'a reboot would cost quorum',
      { cp1: cordoned, cp2: NO_LEADER },
      { reboot, rebootRequired: ['cp1', 'cp2'] },
      'cp2',
    ],
    ['a reboot may still arrive', { cp1: cordoned }, { reboot: { ...reboot, sentAt: NOW } }, 'shutting down'],
  ])('waits while %s', (_name, nodes, record, message) => {
    expect(decide(nodes, record)).toEqual({ kind: 'wait', message: expect.stringContaining(message) });
  });

  it.each<[string, Record<string, MachineOptions>]>([
    ["neither the bundle's nor a retired one", { cp1: { ...ACCEPTS, pki: { kubernetesIssuing: print('77') } } }],
    ['working quorum on a revoked CA', { cp1: STALE, cp2: STALE }],
  ])('refuses: %s', (message, nodes) => {
    expect(decide(nodes)).toEqual({ kind: 'refuse', message: expect.stringContaining(message) });
  });

  it('records the reboot before it removes a second etcd CA', () => {
    const cp1: MachineOptions = {
      targets: ['etcd'],
      runs: 'Accepting',
      standing: { etcd: { stage: 'Foreign', why: '' } },
    };

    expect(decide({ cp1 })).toMatchObject({ effect: { kind: 'restore-config' }, record: { rebootRequired: ['cp1'] } });
  });

  it('removes a revoked CA from what extension API servers trust', () => {
    expect(decide({}, {}, [OLD.kubernetes, NEW.kubernetes])).toMatchObject({
      effect: { kind: 'reset-authentication' },
    });
  });
});
