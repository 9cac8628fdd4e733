import { expect, it } from 'vitest';
import { expiryLines } from './expiry.ts';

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
