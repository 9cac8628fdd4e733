import { expect, it } from 'vitest';
import { expiryLines, laterRenewalLines } from './expiry.ts';

it.each([
  [19, 80, ['A CA expires in 19 days. To replace it in time, run: ichor cluster rotate --only talos,etcd']],
  [3_000, 1, ['A CA expires in 1 day. To replace it in time, run: ichor cluster rotate --only etcd']],
  [3_000, 90, []],
  [-1, 19, []],
])('advises the rotation of CAs that have %i and %i days left', (talos, etcd, expected) => {
  const certificates = [
    { name: 'talos', daysLeft: talos },
    { name: 'etcd', daysLeft: etcd },
  ] as const;

  expect(expiryLines(certificates, (words) => `ichor ${words}`)).toEqual(expected);
});

it('names a step for whatever fails a check with a wider limit', () => {
  const credentials = [
    { file: 'talosconfig', standing: '', expires: '2027-03-31T12:00:00.000Z' },
    { file: 'kubeconfig', standing: '', expires: '2028-01-01T00:00:00.000Z' },
  ] as const;

  expect(laterRenewalLines(credentials, Date.parse('2027-05-01'), String)).toEqual([
    expect.stringMatching(/renews the talosconfig .* After 2027-03-01, run: cluster credentials$/),
  ]);
  expect(expiryLines([{ name: 'etcd', daysLeft: 200 }], String, 365).join()).toContain('rotate --only etcd');
});
