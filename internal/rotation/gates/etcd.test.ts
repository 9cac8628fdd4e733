import { describe, expect, it } from 'vitest';
import type { MachineOptions } from '../../../test/builders/machine.ts';
import { aCluster, memberId } from '../../../test/builders/machine.ts';
import { anObservation, type ObservationOptions, withoutSubject } from '../../../test/builders/rotation.ts';
import { print } from '../../../test/builders/rotation-material.ts';
import type { TalosReading } from '../observation.ts';
import { contextOf } from '../tracks.ts';
import { etcdIsWhole } from './etcd-is-whole.ts';
import { etcdKeepsQuorum } from './etcd-keeps-quorum.ts';
import { etcdPkiLoaded } from './etcd-pki-loaded.ts';

const PLANES = ['cp1', 'cp2', 'cp3'];
const voters = PLANES.map((name) => ({ id: memberId(name), name, learner: false }));

function whole(options: ObservationOptions = {}) {
  return etcdIsWhole(contextOf(anObservation({ targets: ['etcd'], ...options })));
}

describe('etcdIsWhole, the gate for etcd health,', () => {
  it.each([1, 3, 5])('passes with %i control planes if all members are healthy and see each other', (controlPlanes) => {
    expect(whole({ controlPlanes })).toBeUndefined();
  });

  /** Ways in which etcd is unhealthy. A row names a node only if that node's own state alone shows the fault. */
  const sick: [string, MachineOptions, string, machine?: string][] = [
    [
      'an etcd that does not run',
      { talos: { etcdService: { running: false, healthy: false } } },
      'etcd on cp2 is not running; expected Running and healthy',
      'cp2',
    ],
    [
      'an etcd that is running but unhealthy',
      { talos: { etcdService: { running: true, healthy: false } } },
      'etcd on cp2 is running but not healthy; expected healthy',
      'cp2',
    ],
    [
      'a member that does not answer',
      { etcdUnknown: 'deadline exceeded' },
      'etcd on cp2 has an unknown status: deadline exceeded',
      'cp2',
    ],
    [
      'a machine that does not answer',
      { unknown: 'unreachable' },
      'etcd on cp2 has an unknown status: the node cannot be read',
      'cp2',
    ],
    ['a member that sees no leader', { etcd: { leaderId: undefined } }, 'etcd on cp2 sees no leader', 'cp2'],
    [
      'a member that lists a learner',
      { etcd: { members: voters.map((each) => ({ ...each, learner: each.name === 'cp3' })) } },
      'etcd on cp2 lists cp3 as a learner; expected voters only',
    ],
    [
      'a learner whose name is not known yet, by its ID',
      { etcd: { members: voters.map((each) => (each.name === 'cp3' ? { ...each, name: '', learner: true } : each)) } },
      'etcd on cp2 lists 0000000000637033 as a learner; expected voters only',
    ],
    [
      'a missing member',
      { etcd: { members: voters.slice(0, 2) } },
      'etcd on cp2 lists 2 members (cp1, cp2) for 3 control planes; expected one each',
    ],
    [
      'a member too many, such as one that was left behind by a machine that is gone',
      { etcd: { members: [...voters, { id: '00000000deadbeef', name: 'cp4', learner: false }] } },
      'etcd on cp2 lists 4 members (cp1, cp2, cp3, cp4) for 3 control planes; expected one each',
    ],
    [
      'a list without the member itself',
      { etcd: { memberId: '00000000deadbeef' } },
      'etcd on cp1 lists cp2 (0000000000637032), which is on no control plane',
    ],
    [
      'an unknown member that has no name yet',
      { etcd: { members: [...voters.slice(0, 2), { id: '00000000deadbeef', name: '', learner: false }] } },
      'etcd on cp2 lists a member (00000000deadbeef), which is on no control plane',
    ],
    [
      'an unknown member in place of a control plane',
      { etcd: { members: [...voters.slice(0, 2), { id: '00000000deadbeef', name: 'cp9', learner: false }] } },
      'etcd on cp2 lists cp9 (00000000deadbeef), which is on no control plane',
    ],
  ];

  it('fails if a control plane has no etcd service, or its etcd status was not read', () => {
    const machines = aCluster({ targets: ['etcd'], stands: 'Accepting' });
    const [, cp2] = machines;
    if (cp2?.talos.known !== true) throw new Error('cp2 is known');
    const { etcdService: _service, ...noService } = cp2.talos.value;
    const { etcd: _etcd, ...notAsked } = cp2.talos.value;
    const instead = (value: TalosReading) =>
      machines.map((each) => (each === cp2 ? { ...cp2, talos: { known: true as const, value } } : each));

    expect(whole({ machines: instead(noService) })?.message).toBe(
      'etcd on cp2 is not running; expected Running and healthy',
    );
    expect(whole({ machines: instead(notAsked) })?.message).toBe('etcd on cp2 has an unknown status: not asked');
  });

  it.each(sick)('fails and describes the fault for %s', (_what, cp2, message, machine) => {
    expect(whole({ except: { cp2 } })).toEqual({
      reason: 'EtcdNotWhole',
      message,
      ...(machine && { machines: [machine] }),
    });
  });

  it('fails for a member that does not list itself', () => {
    const except = { cp1: { etcd: { memberId: '00000000deadbeef' } } };

    expect(whole({ except })?.message).toBe('etcd on cp1 does not list itself (00000000deadbeef)');
  });

  it('reports an etcd alarm by name', () => {
    expect(
      withoutSubject(whole({ except: { cp3: { etcd: { alarms: ['NOSPACE of member 0000000000637033'] } } } })),
    ).toEqual({
      reason: 'EtcdAlarm',
      message: 'etcd on cp3 reports NOSPACE of member 0000000000637033; expected no alarm',
    });
  });

  it('reports every etcd alarm if there are several', () => {
    expect(whole({ except: { cp3: { etcd: { alarms: ['NOSPACE', 'CORRUPT'] } } } })?.message).toBe(
      'etcd on cp3 reports NOSPACE, CORRUPT; expected no alarm',
    );
  });

  it('compares members by ID, so a member without a name yet is not missing', () => {
    const etcd = { members: voters.map((each) => ({ ...each, name: '' })) };

    expect(whole({ except: { cp2: { etcd } } })).toBeUndefined();
  });

  it('ignores workers', () => {
    expect(whole({ except: { w1: { unknown: 'unreachable' } } })).toBeUndefined();
  });
});

describe('the etcd health gate, while Ichor updates a control plane (cp3) that fell behind the rotation,', () => {
  function others(options: ObservationOptions) {
    const context = contextOf(anObservation({ targets: ['etcd'], ...options }));
    return etcdIsWhole({ ...context, cutOff: new Set(['cp3']) });
  }
  const sick: MachineOptions = { talos: { etcdService: { running: false, healthy: false } } };

  it('ignores the etcd member on cp3', () => {
    expect(others({ except: { cp3: sick } })).toBeUndefined();
  });

  it.each([
    ['absent', voters.slice(0, 2)],
    ['a learner', voters.map((each) => ({ ...each, learner: each.name === 'cp3' }))],
  ])('passes if the other members see cp3 as %s', (_what, members) => {
    expect(others({ except: { cp1: { etcd: { members } }, cp2: { etcd: { members } }, cp3: sick } })).toBeUndefined();
  });

  it('fails if a member other than cp3 is unhealthy', () => {
    expect(others({ except: { cp2: sick, cp3: sick } })?.message).toBe(
      'etcd on cp2 is not running; expected Running and healthy',
    );
  });

  it('fails for a member that belongs to no control plane', () => {
    const members = [...voters, { id: '00000000deadbeef', name: 'cp9', learner: false }];

    expect(others({ except: { cp1: { etcd: { members } }, cp3: sick } })?.message).toBe(
      'etcd on cp1 lists 4 members (cp1, cp2, cp3, cp9) for 3 control planes; expected one each',
    );
  });

  it('fails if etcd lists unknown members instead of the healthy control planes', () => {
    const five = ['cp1', 'cp2', 'cp3', 'cp4', 'cp5'].map((name) => ({ id: memberId(name), name, learner: false }));
    const strangers = ['cp8', 'cp9'].map((name) => ({ id: memberId(name), name, learner: false }));
    const members = [...five.slice(0, 2), ...strangers];

    expect(others({ controlPlanes: 5, except: { cp1: { etcd: { members } } } })?.message).toBe(
      'etcd on cp1 lists cp8 (0000000000637038), which is on no control plane',
    );
  });
});

describe('etcdKeepsQuorum, the gate for the number of control planes,', () => {
  it.each([1, 3, 5])('accepts an odd number of control planes: %i', (controlPlanes) => {
    expect(etcdKeepsQuorum(contextOf(anObservation({ controlPlanes })))).toBeUndefined();
  });

  it.each([2, 4])('accepts an even number of control planes (%i) if none is rebooted', (controlPlanes) => {
    expect(etcdKeepsQuorum(contextOf(anObservation({ controlPlanes })))).toBeUndefined();
  });

  it.each([2, 4])('refuses to reboot an even number of control planes: %i', (controlPlanes) => {
    expect(etcdKeepsQuorum(contextOf(anObservation({ controlPlanes, targets: ['etcd'] })))).toEqual({
      reason: 'ClusterTransitioning',
      message: `there are ${controlPlanes} control planes; expected an odd number`,
    });
  });

  it('refuses a cluster without a control plane', () => {
    expect(etcdKeepsQuorum(contextOf(anObservation({ controlPlanes: 0 })))).toEqual({
      reason: 'MachineListIncomplete',
      message: 'no control plane was found',
    });
  });
});

describe('etcdPkiLoaded, the gate that checks that etcd has the certificates of the current stage,', () => {
  function loaded(options: ObservationOptions) {
    return etcdPkiLoaded(contextOf(anObservation({ targets: ['etcd'], ...options })));
  }

  it.each(['Accepting', 'Issuing', 'Dropping'] as const)(
    'passes if every control plane has loaded the certificates of %s',
    (stage) => {
      expect(loaded({ stage })).toBeUndefined();
    },
  );

  it.each([
    [
      'Accepting',
      "cp2: etcd's trust file holds c01dc01dc01dc01d; expected c01dc01dc01dc01d, cfcfcfcfcfcfcfcf in this order",
    ],
    [
      'Issuing',
      "cp2: etcd's trust file holds c01dc01dc01dc01d, cfcfcfcfcfcfcfcf; expected cfcfcfcfcfcfcfcf, c01dc01dc01dc01d in this order",
    ],
    [
      'Dropping',
      "cp2: etcd's trust file holds cfcfcfcfcfcfcfcf, c01dc01dc01dc01d; expected cfcfcfcfcfcfcfcf in this order",
    ],
  ] as const)('fails in %s for a node that has not loaded the config', (stage, message) => {
    const runs = ({ Accepting: 'Before', Issuing: 'Accepting', Dropping: 'Issuing' } as const)[stage];

    expect(loaded({ stage, except: { cp2: { runs } } })).toEqual({
      reason: 'EtcdPkiNotLoaded',
      message,
      machines: ['cp2'],
    });
  });

  it("fails if etcd's file of trusted CAs holds no readable certificate, as happens when a newline is missing", () => {
    expect(loaded({ except: { cp3: { pki: { etcdTrusted: [] } } } })?.message).toBe(
      "cp3: etcd's trust file holds nothing; expected c01dc01dc01dc01d, cfcfcfcfcfcfcfcf in this order",
    );
  });

  it('fails for a leaf certificate signed by an unknown CA', () => {
    expect(loaded({ except: { cp1: { pki: { etcdLeafIssuer: print('eeee') } } } })?.message).toBe(
      "cp1: etcd's certificate is issued by eeeeeeeeeeeeeeee; expected c01dc01dc01dc01d",
    );
  });

  it('skips an unreachable node, which another gate reports', () => {
    expect(loaded({ except: { cp1: { unknown: 'unreachable' } } })).toBeUndefined();
  });

  it('passes if the etcd CA is not a target', () => {
    expect(loaded({ targets: ['talos'], except: { cp1: { runs: 'Before' } } })).toBeUndefined();
  });
});
