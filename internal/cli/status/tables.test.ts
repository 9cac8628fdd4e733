import { expect, it } from 'vitest';
import { KEY_ALGORITHMS } from '../../../pkg/pki/index.ts';
import { nodeTable, secretTable } from './tables.ts';

function tableWith(keyType) {
  const target = 'kubernetes-aggregator';
  const dates = { createdAt: '2027-01-04T00:00:00Z', expiresAt: '2037-01-01T00:00:00Z' };
  return secretTable({
    secrets: [
      { target, fingerprint: 'ab'.repeat(32), ...dates },
      { target: 'talos-token', fingerprint: 'cd'.repeat(32) },
    ],
    certificates: [{ name: target, daysLeft: 3650, keyType }],
  }).split('\n');
}

it('the secret table shows the expiry and key type of a CA', () => {
  expect(tableWith('ecdsa-p256')).toEqual([
    'SECRET                 FINGERPRINT       EXPIRES     DAYS  CREATED     KEY',
    'kubernetes-aggregator  abababababababab  2037-01-01  3650  2027-01-04  p256',
    'talos-token            cdcdcdcdcdcdcdcd  -           -     unknown     -',
  ]);
});

it.each(KEY_ALGORITHMS)('the secret table fits in 80 columns with a key of type %s', (keyType) => {
  expect(tableWith(keyType).filter((row) => row.length > 80)).toEqual([]);
});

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
