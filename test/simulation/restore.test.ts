import { describe, expect, it } from 'vitest';
import { createRootCaPolicy, readRootCaPolicy } from '../../pkg/kube/index.ts';
import { RepairWorld } from './harness/repair-world.ts';
import { exited, mint } from './sample/cli-cluster.ts';
import { restoredAfter } from './sample/restored-cluster.ts';

describe('ichor config apply after a restore from backup', () => {
  it.each([
    ['a patch that writes with the old key', ['cluster rotate-key'], { withPatch: false }],
    ['another provider and more resources', ['cluster rotate-key --provider aesgcm --resources configmaps'], {}],
    ['a retained key', ['cluster rotate-key --key-name a', 'cluster rotate-key --retain-keys 1'], {}],
  ])('brings back the current etcd encryption settings on a cluster with %s', async (_name, commands, options) => {
    const cluster = await restoredAfter(commands, options);

    exited(await cluster.ichor('config apply --yes'));

    await cluster.expectCurrent();
  });

  it('removes the admission policy of a rotation that was in progress', async () => {
    const cluster = new RepairWorld(mint);
    await cluster.kube(createRootCaPolicy);

    expect(await cluster.repair()).toBeUndefined();

    expect(await cluster.kube(readRootCaPolicy)).toBe('absent');
  });

  it('resumes after a lost apply call, and is not recorded as a key rotation', async () => {
    const cluster = await restoredAfter(['cluster rotate-key'], { controlPlanes: 3 });
    await cluster.sleep(3 * 3_600_000);
    await cluster.interrupted('config apply --yes', (node) => node === 'cp2');

    exited(await cluster.ichor('config apply --yes'));

    await cluster.expectCurrent();
    const scheduled = await cluster.ichor('cluster rotate-key --if-older-than 2h --dry-run');
    expect(exited(scheduled)).not.toContain('Nothing to do');
  });
});
