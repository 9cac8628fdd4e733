import { describe, expect, it } from 'vitest';
import type { MachineOptions } from '../../../test/builders/machine.ts';
import { anObservation, type ObservationOptions } from '../../../test/builders/rotation.ts';
import { contextOf } from '../tracks.ts';
import { nodesReady } from './nodes-ready.ts';

const UNREADY: MachineOptions = { node: { ready: false } };

function ready(options: ObservationOptions) {
  return nodesReady(contextOf(anObservation({ targets: ['kubernetes'], workers: 2, stage: 'Dropping', ...options })));
}

describe('nodesReady while the old Kubernetes CA is dropped', () => {
  it('does not wait for a worker that is not updated yet, because the API servers already reject its kubelet', () => {
    const w1: MachineOptions = { ...UNREADY, standing: { kubernetes: { stage: 'Issuing' } } };

    expect(ready({ except: { w1 } })).toBeUndefined();
  });

  it('does not wait for a control plane that is not updated yet', () => {
    const cp3: MachineOptions = { ...UNREADY, standing: { kubernetes: { stage: 'Issuing' } } };

    expect(ready({ except: { cp3 } })).toBeUndefined();
  });

  it('waits for a worker that is already updated', () => {
    expect(ready({ except: { w1: UNREADY } })?.reason).toBe('NodeNotReady');
  });

  it('waits for a worker that no API server rejects yet', () => {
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

  it('waits for a Node that is not Ready in every stage other than Dropping', () => {
    const w1: MachineOptions = { ...UNREADY, standing: { kubernetes: { stage: 'Accepting' } } };

    expect(ready({ stage: 'Issuing', except: { w1 } })?.reason).toBe('NodeNotReady');
  });

  it('waits in Issuing, even if a control plane is already at Dropping', () => {
    const cp1: MachineOptions = { standing: { kubernetes: { stage: 'Dropping' } } };

    expect(ready({ stage: 'Issuing', except: { cp1, w1: UNREADY } })?.reason).toBe('NodeNotReady');
  });

  it('skips the wait once one control plane has dropped the CA, even if another is unreachable', () => {
    const w1: MachineOptions = { ...UNREADY, standing: { kubernetes: { stage: 'Issuing' } } };

    expect(ready({ except: { cp1: { unknown: 'unreachable' }, w1 } })).toBeUndefined();
  });

  it.each(['talos', 'etcd', 'kubernetes-aggregator'] as const)(
    'waits for a node that is not updated yet if the target is %s, which kubelets do not use',
    (target) => {
      const cp3: MachineOptions = { ...UNREADY, standing: { [target]: { stage: 'Issuing' } } };

      expect(ready({ targets: [target], except: { cp3 } })?.reason).toBe('NodeNotReady');
    },
  );
});
