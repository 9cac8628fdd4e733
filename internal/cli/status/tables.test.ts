import { expect, it } from 'vitest';
import { nodeTable } from './tables.ts';

it('the node table lists the out-of-sync CAs of each node, followed by why a node is not Ready', () => {
  const worker = { address: '', role: 'worker', version: '1.14.1', node: 'Ready', trusted: {}, problem: null };

  const table = nodeTable([
    { ...worker, name: 'w0', standing: { talos: 'Before', kubernetes: 'Before', etcd: 'NotConcerned' } },
    { ...worker, name: 'w1', node: 'Kubelet stopped.', standing: { talos: 'Before', kubernetes: 'Foreign' } },
    { ...worker, name: 'w2', standing: {}, version: null, node: 'Kubelet stopped.', problem: 'timeout' },
  ]);

  expect(table.split('\n')).toEqual([
    'NODE  ROLE    VERSION  STATUS    CERTIFICATE AUTHORITIES',
    'w0    worker  1.14.1   Ready     in sync',
    'w1    worker  1.14.1   NotReady  DRIFTED: kubernetes',
    'w2    worker  unknown  NotReady  unknown',
    'w1: Kubelet stopped.',
  ]);
});
