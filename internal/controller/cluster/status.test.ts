import { expect, it } from 'vitest';
import { aBundleDocument } from '../../../test/builders/bundle.ts';
import { aMachine } from '../../../test/builders/machine.ts';
import { machineReadiness } from '../machine/readiness.ts';
import { certificatesOf, driftVerdict, expiryVerdict } from './status.ts';

it.each([
  [91, 'False', 'Valid'],
  [90, 'True', 'ExpiresSoon'],
  [0, 'True', 'Expired'],
])('%i days before expiry, CertificatesExpiring is %s (%s)', async (days, status, reason) => {
  const { bundle } = await aBundleDocument();
  const now = bundle.etcd.certificate.notAfter - days * 86_400_000;
  expect(expiryVerdict(certificatesOf(bundle), now)).toMatchObject({ status, reason });
});

const foreign = { stage: 'Foreign', why: 'another CA' } as const;

it.each([
  [{}, 'boot-0', 'Healthy', 'False'],
  [{}, 'boot-1', 'RebootRequired', 'False'],
  [{ standing: { etcd: foreign } }, undefined, 'RebootRequired', 'True'],
  [{ standing: { talos: foreign } }, undefined, 'ConfigurationDrift', 'True'],
  [{ unknown: 'unreachable' }, undefined, 'Unreachable', 'Unknown'],
] as const)('a node with %j and stale boot %s is %s, and Drifted is %s', (options, staleBoot, reason, drifted) => {
  const machine = aMachine(options);
  expect([
    machineReadiness(machine, staleBoot ? [staleBoot] : []).reason,
    driftVerdict({ machines: [machine] }).status,
  ]).toEqual([reason, drifted]);
});
