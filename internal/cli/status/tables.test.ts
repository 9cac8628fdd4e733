import { expect, it } from 'vitest';
import { nodeTable } from './tables.ts';

it('shows one column per CA, and problems below the table', () => {
  const worker = { address: '', role: 'worker', version: '1.14.1', node: 'Ready', trusted: {}, problem: null };

  const table = nodeTable([
    { ...worker, name: 'w1', standing: { talos: 'Before', kubernetes: 'Foreign' } },
    { ...worker, name: 'w2', standing: {}, version: null, node: 'Kubelet stopped.', problem: 'timeout' },
  ]);

  expect(table.split('\n')).toEqual([
    'NODE  ROLE    VERSION  STATUS    TALOS CA  KUBERNETES CA  ETCD CA  AGGREGATOR CA',
    'w1    worker  1.14.1   Ready     in sync   DRIFTED        -        -',
    'w2    worker  unknown  NotReady  unknown   unknown        unknown  unknown',
    'w2: timeout',
  ]);
});
