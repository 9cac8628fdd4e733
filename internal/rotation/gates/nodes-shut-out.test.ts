import { describe, expect, it } from 'vitest';
import type { MachineOptions } from '../../../test/builders/machine.ts';
import { anObservation, type ObservationOptions } from '../../../test/builders/rotation.ts';
import { contextOf } from '../tracks.ts';
import { nodesReady } from './nodes-ready.ts';

const UNREADY: MachineOptions = { node: { ready: false } };

function ready(options: ObservationOptions) {
  return nodesReady(contextOf(anObservation({ targets: ['kubernetes'], workers: 2, stage: 'Dropping', ...options })));
}

describe('the nodesReady gate, when removing the old Kubernetes CA can lock kubelets out,', () => {
  it('ignores a NotReady worker that lacks the Dropping config, because the API servers already reject its kubelet', () => {
    const w1: MachineOptions = { ...UNREADY, standing: { kubernetes: { stage: 'Issuing' } } };

    expect(ready({ except: { w1 } })).toBeUndefined();
  });

  it('ignores a NotReady control plane that lacks the Dropping config', () => {
    const cp3: MachineOptions = { ...UNREADY, standing: { kubernetes: { stage: 'Issuing' } } };

    expect(ready({ except: { cp3 } })).toBeUndefined();
  });

  it('waits for a NotReady worker that already has the Dropping config', () => {
    expect(ready({ except: { w1: UNREADY } })?.reason).toBe('NodeNotReady');
  });

  it('waits for a NotReady worker while every API server still trusts the old CA', () => {
    const standing = { kubernetes: { stage: 'Issuing' } } as const;
    const plane: MachineOptions = { standing };

    expect(ready({ except: { cp1: plane, cp2: plane, cp3: plane, w1: { ...UNREADY, standing } } })?.reason).toBe(
      'NodeNotReady',
    );
  });

  it('waits for a worker whose kubelet is not running, because the new config would not fix it', () => {
    const w1: MachineOptions = {
      ...UNREADY,
      standing: { kubernetes: { stage: 'Issuing' } },
      talos: { kubelet: { running: false, healthy: false } },
    };

    expect(ready({ except: { w1 } })?.reason).toBe('NodeNotReady');
  });

  it('waits for a NotReady worker in the Issuing stage, even if its config is outdated', () => {
    const w1: MachineOptions = { ...UNREADY, standing: { kubernetes: { stage: 'Accepting' } } };

    expect(ready({ stage: 'Issuing', except: { w1 } })?.reason).toBe('NodeNotReady');
  });

  it('waits for a NotReady worker in the Issuing stage, even if a control plane already has the Dropping config', () => {
    const cp1: MachineOptions = { standing: { kubernetes: { stage: 'Dropping' } } };

    expect(ready({ stage: 'Issuing', except: { cp1, w1: UNREADY } })?.reason).toBe('NodeNotReady');
  });

  it('ignores a locked-out worker once a control plane has dropped the old CA, even if another control plane is unreachable', () => {
    const w1: MachineOptions = { ...UNREADY, standing: { kubernetes: { stage: 'Issuing' } } };

    expect(ready({ except: { cp1: { unknown: 'unreachable' }, w1 } })).toBeUndefined();
  });

  it.each(['talos', 'etcd', 'kubernetes-aggregator'] as const)(
    'waits for a NotReady node that lacks the Dropping config if kubelets do not use the rotated CA (%s)',
    (target) => {
      const cp3: MachineOptions = { ...UNREADY, standing: { [target]: { stage: 'Issuing' } } };

      expect(ready({ targets: [target], except: { cp3 } })?.reason).toBe('NodeNotReady');
    },
  );
});
