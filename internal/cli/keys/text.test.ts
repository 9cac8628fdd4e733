import { expect, it } from 'vitest';
import { keyFacts } from './text.ts';

it('shows the KMS key ID from the status of a key rotation', () => {
  const status = { applied: [], inFlight: [], history: [], kmsKeyID: 'vault-2' };
  expect(keyFacts({ ...status, targets: ['etcd-encryption'] })).toEqual([['KMS key ID', 'vault-2']]);
});
