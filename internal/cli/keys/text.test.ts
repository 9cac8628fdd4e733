import { expect, it } from 'vitest';
import { keyFacts } from './text.ts';

it('shows the KMS key ID that the objects were verified with', () => {
  const status = { applied: [], inFlight: [], history: [], kmsKeyID: 'vault-2' };
  expect(keyFacts({ ...status, targets: ['etcd-encryption'] })).toEqual([['KMS key ID', 'vault-2']]);
});
