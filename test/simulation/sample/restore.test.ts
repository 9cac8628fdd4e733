import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { hasBootstrapSecret } from '../../../internal/simulator/index.ts';
import { exited } from './cli-cluster.ts';
import { restoredAfter } from './restored-cluster.ts';

it('ichor config apply removes leaked secrets that an etcd restore brought back, even without past operations', async () => {
  const only = 'kubernetes-aggregator,etcd-encryption,bootstrap-token';
  const { world, ichor, path, patched, expectCurrent } = await restoredAfter([
    `cluster rotate --only ${only} --compromised`,
  ]);
  const { bootstrapToken, secretboxEncryptionSecret: leakedKey, aggregator } = world.bundle;
  rmSync(join(path, 'operations'), { recursive: true });
  expect(patched[0].ciphers.findIndex(({ secret }) => secret?.equals(leakedKey))).toBe(1);

  const status = exited(await ichor('cluster status --check --verbose --expiry-days 0'), 'check-failed');
  const summary = exited(await ichor('config apply --yes'));

  expect(status).toMatch(/bootstrap-token: an old token[\s\S]*aggregator: still trusts[\s\S]*has a retired key/);
  expect(summary).toContain('ichor cluster access');
  expect(hasBootstrapSecret(world, bootstrapToken.expose())).toBe(false);
  const { client, requestheader } = world.kubernetes.authentication;
  const trusted = [...client, ...requestheader].map(({ fingerprint }) => fingerprint);
  expect(trusted).not.toContain(aggregator.certificate.fingerprint);
  await expectCurrent(TARGETS.filter((target) => !only.split(',').includes(target)));
});
