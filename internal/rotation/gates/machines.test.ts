import { describe, expect, it } from 'vitest';
import type { MachineOptions } from '../../../test/builders/machine.ts';
import { anObservation, type ObservationOptions, withoutSubject } from '../../../test/builders/rotation.ts';
import { contextOf } from '../tracks.ts';
import { apiServersReady } from './api-servers-ready.ts';
import { clocksAgree } from './clocks-agree.ts';
import { controlPlanePodsReady } from './control-plane-pods-ready.ts';
import { everyMachineKnown } from './every-machine-known.ts';
import { everyMachineListed } from './every-machine-listed.ts';
import { nobodyCordoned } from './nobody-cordoned.ts';
import { nodesReady } from './nodes-ready.ts';

function context(options: ObservationOptions = {}) {
  return contextOf(anObservation(options));
}

describe('everyMachineKnown, the gate that requires every node to be listed and reachable,', () => {
  it('passes when every machine answers and the node list is complete', () => {
    expect(everyMachineKnown(context())).toBeUndefined();
  });

  it.each([
    ['unreachable', 'MachineUnknown', 'w1 (10.0.0.1): connection refused'],
    ['failed', 'MachineUnknown', 'w1 (10.0.0.1): the call failed'],
    ['untrusted', 'MachineUntrusted', 'w1 (10.0.0.1): the certificate it shows is signed by no known CA'],
    ['maintenance', 'MachineInMaintenance', 'w1 (10.0.0.1): it waits for its first configuration'],
  ] as const)('fails with a specific reason for a node whose state is %s', (unknown, reason, message) => {
    expect(everyMachineKnown(context({ except: { w1: { unknown } } }))).toEqual({ reason, message, machines: ['w1'] });
  });

  it('fails if the node list may be incomplete', () => {
    expect(everyMachineKnown(context({ machinesIncomplete: 'no API server listed the Nodes' }))).toEqual({
      reason: 'MachineListIncomplete',
      message: 'no API server listed the Nodes',
    });
  });

  it('reports a node listing that failed from clock skew as ClocksDisagree in Pending, and as MachineListIncomplete in Issuing', () => {
    const unlisted = context({ machinesIncomplete: 'no API server listed the Nodes' });
    const dated = { ...unlisted, observation: { ...unlisted.observation, clocksDiffer: true as const } };
    const reasonIn = (stage: 'Pending' | 'Issuing') => everyMachineKnown({ ...dated, stage })?.reason;

    expect([reasonIn('Pending'), reasonIn('Issuing')]).toEqual(['ClocksDisagree', 'MachineListIncomplete']);
  });

  it('reports why listing the nodes failed, instead of "no control plane was found"', () => {
    expect(everyMachineKnown(context({ controlPlanes: 0, machinesIncomplete: 'no API server answers' }))).toEqual({
      reason: 'MachineListIncomplete',
      message: 'no API server answers',
    });
  });

  it('fails for a node list without a control plane', () => {
    expect(everyMachineKnown(context({ controlPlanes: 0 }))).toEqual({
      reason: 'MachineListIncomplete',
      message: 'no control plane was found',
    });
  });
});

describe('everyMachineListed, the gate that requires a Node for every machine in Talos discovery,', () => {
  const w9 = { name: 'w9', address: '10.0.0.9', answers: true };

  it('fails if machines without a Node are reachable, and names each', () => {
    const unlisted = { known: true, value: [w9, { ...w9, name: 'w8', address: '10.0.0.8' }] } as const;

    expect(everyMachineListed(context({ unlisted }))).toEqual({
      reason: 'MachineListIncomplete',
      message:
        'discovery lists cluster members without a Node: w9 (10.0.0.9), w8 (10.0.0.8); ' +
        'Ichor cannot rotate such a machine, for example a worker without Kubernetes or with skipNodeRegistration',
    });
  });

  it('passes if machines without a Node are unreachable, as after an autoscaler removed them', () => {
    const unlisted = { known: true, value: [{ ...w9, answers: false }] } as const;

    expect(everyMachineListed(context({ unlisted }))).toBeUndefined();
  });

  it('passes where discovery is off', () => {
    const unlisted = { known: false, why: 'failed', message: 'discovery names 0 of the 4 machines' } as const;

    expect(everyMachineListed(context({ unlisted }))).toBeUndefined();
  });

  it('fails if discovery cannot be queried', () => {
    const unlisted = { known: false, why: 'unreachable', message: 'timeout on cp1' } as const;

    expect(everyMachineListed(context({ unlisted }))).toEqual({
      reason: 'MachineListIncomplete',
      message: 'cannot query discovery for machines without a Node: timeout on cp1',
    });
  });

  it('passes if discovery was not checked', () => {
    const { unlisted: _none, ...observation } = anObservation();

    expect(everyMachineListed(contextOf(observation))).toBeUndefined();
  });

  it('ignores a machine without a Node if the rotation affects only control planes', () => {
    const unlisted = { known: true, value: [w9] } as const;

    expect(everyMachineListed(context({ unlisted, targets: ['etcd', 'kubernetes-aggregator'] }))).toBeUndefined();
  });
});

describe('the apiServersReady gate', () => {
  it('passes when kube-apiserver is ready on every control plane', () => {
    expect(apiServersReady(context())).toBeUndefined();
  });

  it('names the one control plane whose kube-apiserver is not ready', () => {
    expect(apiServersReady(context({ except: { cp2: { apiServer: 'failing: etcd' } } }))).toEqual({
      reason: 'ApiServerNotReady',
      message: 'kube-apiserver on cp2: failing: etcd; expected /readyz to answer ok',
      machines: ['cp2'],
    });
  });

  it('treats an unreachable kube-apiserver as not ready', () => {
    expect(apiServersReady(context({ except: { cp3: { unknown: 'unreachable' } } }))).toEqual({
      reason: 'ApiServerNotReady',
      message: 'kube-apiserver on cp3: connection refused; expected /readyz to answer ok',
      machines: ['cp3'],
    });
  });

  it('treats an unchecked kube-apiserver as not ready', () => {
    const machines = anObservation().machines.map((machine) => {
      const { apiServer, ...rest } = machine;
      return machine.name === 'cp2' || apiServer === undefined ? rest : machine;
    });

    expect(apiServersReady(context({ machines }))).toEqual({
      reason: 'ApiServerNotReady',
      message: 'kube-apiserver on cp2: not asked; expected /readyz to answer ok',
      machines: ['cp2'],
    });
  });
});

describe('the nodesReady gate', () => {
  const unready: [string, MachineOptions, string][] = [
    [
      'is not Ready',
      { node: { ready: false, readyMessage: 'container runtime is down' } },
      'Node w1: container runtime is down; expected Ready',
    ],
    ['has no Node', { node: 'none' }, 'w1 has no Node; expected one that is Ready'],
    [
      'last reported Ready before its reboot, as after a loss of power',
      { boot: 'boot-2', node: { bootId: 'boot-1' } },
      'Node w1 last reported Ready before its reboot; expected its kubelet to report boot boot-2',
    ],
  ];

  it('passes when every machine has a Ready Node', () => {
    expect(nodesReady(context())).toBeUndefined();
  });

  it.each(unready)('fails for a machine that %s', (_what, w1, message) => {
    expect(withoutSubject(nodesReady(context({ except: { w1 } })))).toEqual({ reason: 'NodeNotReady', message });
  });

  it('fails if the Nodes cannot be read', () => {
    expect(nodesReady(context({ except: { cp1: { node: 'unknown' } } }))).toEqual({
      reason: 'KubernetesUnknown',
      message: 'the Node of cp1: no API server answers',
    });
  });

  it('accepts a Node whose kubelet has not reported a boot ID yet', () => {
    expect(nodesReady(context({ except: { w1: { boot: 'boot-2', node: { bootId: '' } } } }))).toBeUndefined();
  });

  it('skips an unreachable node, which another gate reports', () => {
    expect(nodesReady(context({ stage: 'Dropping', except: { w1: { unknown: 'unreachable' } } }))).toBeUndefined();
  });

  it('accepts a cordoned Node', () => {
    expect(nodesReady(context({ except: { w1: { node: { cordoned: true } } } }))).toBeUndefined();
  });
});

describe("clocksAgree, the gate that compares node clocks with Ichor's clock,", () => {
  const aheadBy = (clockAheadMs: number) => clocksAgree(context({ except: { w1: { node: { clockAheadMs } } } }));

  it.each([0, 120_000, -120_000])('passes if a clock is off by at most two minutes (%i ms)', (clockAheadMs) => {
    expect(aheadBy(clockAheadMs)).toBeUndefined();
  });

  it.each([
    [150_001, 'the clock of w1 is 3 minutes ahead of that of this host; expected at most 2 minutes'],
    [-300_000, 'the clock of w1 is 5 minutes behind that of this host; expected at most 2 minutes'],
    [7_140_000, 'the clock of w1 is 119 minutes ahead of that of this host; expected at most 2 minutes'],
    [7_200_000, 'the clock of w1 is 2 hours ahead of that of this host; expected at most 2 minutes'],
    [86_400_000, 'the clock of w1 is 24 hours ahead of that of this host; expected at most 2 minutes'],
  ])('fails if a clock is off by more than two minutes (%i ms)', (ms, message) => {
    expect(withoutSubject(aheadBy(ms))).toEqual({ reason: 'ClocksDisagree', message });
  });

  it('skips a machine whose Node is missing or unreadable, which other gates report', () => {
    expect(clocksAgree(context({ except: { w1: { node: 'none' }, cp1: { node: 'unknown' } } }))).toBeUndefined();
  });
});

describe('nobodyCordoned, the gate that prevents reboots while a control plane is cordoned,', () => {
  const rolled = (options: ObservationOptions = {}) => context({ targets: ['etcd'], ...options });

  it('ignores a cordon if the rotation needs no reboots, or if there is only one control plane', () => {
    const cordoned = { cp1: { node: { cordoned: true } } };

    expect(nobodyCordoned(context({ except: cordoned }))).toBeUndefined();
    expect(nobodyCordoned(rolled({ controlPlanes: 1, except: cordoned }))).toBeUndefined();
  });

  it('passes if no node is cordoned, or only a worker is', () => {
    expect(nobodyCordoned(rolled())).toBeUndefined();
    expect(nobodyCordoned(rolled({ except: { w1: { node: { cordoned: true } } } }))).toBeUndefined();
  });

  it('allows only the control plane that will be rebooted to be cordoned', () => {
    const cordoned = rolled({ except: { cp2: { node: { cordoned: true } } } });

    expect(nobodyCordoned({ ...cordoned, rebooted: 'cp2' })).toBeUndefined();
    expect(nobodyCordoned({ ...cordoned, rebooted: 'cp1' })).toMatchObject({ reason: 'ControlPlaneCordoned' });
  });

  it('accepts a node that this rotation cordoned', () => {
    expect(
      nobodyCordoned(rolled({ except: { cp1: { node: { cordoned: true, cordonedByUs: true } } } })),
    ).toBeUndefined();
  });

  it('fails while a control plane is cordoned outside this rotation', () => {
    expect(nobodyCordoned(rolled({ except: { cp2: { node: { cordoned: true } } } }))).toEqual({
      reason: 'ControlPlaneCordoned',
      message: 'Node cp2 was cordoned outside this rotation and may be under maintenance',
      subject: { node: 'cp2' },
    });
  });

  it('skips an unreadable Node, which another gate reports', () => {
    expect(nobodyCordoned(rolled({ except: { cp1: { node: 'unknown' } } }))).toBeUndefined();
  });
});

describe('the controlPlanePodsReady gate', () => {
  it('passes when every control plane pod is Ready', () => {
    expect(controlPlanePodsReady(context())).toBeUndefined();
  });

  it('names the pods that are not Ready', () => {
    const unreadyControlPlanePods = { known: true as const, value: ['kube-scheduler-cp1', 'kube-apiserver-cp2'] };

    expect(controlPlanePodsReady(context({ kubernetes: { unreadyControlPlanePods } }))).toEqual({
      reason: 'ControlPlanePodNotReady',
      message: 'not Ready: kube-scheduler-cp1, kube-apiserver-cp2; expected every control plane pod Ready',
      subject: { node: 'cp1' },
    });
  });

  it.each([
    ['was not read', undefined, 'control plane pods: not read'],
    ['could not be read', { known: false as const, why: 'failed' as const, message: '503' }, 'control plane pods: 503'],
  ])('fails if the pod list %s', (_what, reading, message) => {
    const observation = anObservation();
    const { unreadyControlPlanePods: _gone, ...kubernetes } = observation.kubernetes;
    const changed = reading === undefined ? kubernetes : { ...kubernetes, unreadyControlPlanePods: reading };

    expect(controlPlanePodsReady(contextOf({ ...observation, kubernetes: changed }))).toEqual({
      reason: 'KubernetesUnknown',
      message,
    });
  });
});
