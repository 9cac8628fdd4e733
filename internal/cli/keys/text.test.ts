import { expect, it } from 'vitest';
import { keySummaryText } from './text.ts';

it('shows the KMS key ID that the objects were verified under', () => {
  const status = { applied: [], inFlight: [], history: [], kmsKeyID: 'vault-2' };
  expect(keySummaryText({ ...status, targets: ['etcd-encryption'] })).toContain('KMS key ID  vault-2');
});
