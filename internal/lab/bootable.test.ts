import { expect, it } from 'vitest';
import { aBundleDocument } from '../../test/builders/bundle.ts';
import { writeConfiguration } from '../simulator/index.ts';
import { checkBootable } from './bootable.ts';

it('a lab accepts a control plane config without an etcd encryption key only before Talos 1.14', async () => {
  const { bundle } = await aBundleDocument();
  const node = { name: 'cp1', role: 'controlplane' } as const;
  const usual = writeConfiguration({ ...node, shape: 'legacy', bundle, hostname: 'cp1' });
  const config = usual.replace(/^ +secretboxEncryptionSecret: .*\n/m, '');

  expect(() => checkBootable({ ...node, config }, '1.14.1')).toThrow(/cp1: etcd encryption config is required/);
  expect(() => checkBootable({ ...node, config }, '1.13.9')).not.toThrow();
  expect(() => checkBootable({ ...node, config: usual }, '1.14.1')).not.toThrow();
});
