import { describe, expect, it } from 'vitest';
import { aBundleDocument } from '../../../test/builders/bundle.ts';
import { aCa } from '../../../test/builders/certificates.ts';
import { expiryWarnings } from './expiry-warnings.ts';

describe('expiry warnings', () => {
  it('appear only for a CA that has expired or expires within a week', async () => {
    const etcd = await aCa('etcd', { now: Date.parse('2027-01-09'), validityMs: 86_400_000 });
    const bundle = { ...(await aBundleDocument()).bundle, etcd };

    const warnings = ['2027-01-02', '2027-01-03', '2027-01-10'].map((day) => expiryWarnings(bundle, Date.parse(day)));

    expect(warnings).toEqual([
      [],
      [
        'The etcd CA expires at 2027-01-10T00:00:00.000Z: its rotation must be past Issuing by then, or it may get stuck.',
      ],
      [
        'The etcd CA expired at 2027-01-10T00:00:00.000Z: certificates that it signed are rejected until you rotate it.',
      ],
    ]);
  });
});
