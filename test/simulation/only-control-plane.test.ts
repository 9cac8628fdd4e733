import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { unreadableObjects } from '../../internal/simulator/index.ts';
import { aBackedUpCluster } from './sample/backed-up-cluster.ts';
import { exited } from './sample/cli-cluster.ts';

const ALL = 'cluster rotate --all --compromised';

describe('after the only control plane is destroyed', () => {
  // Rewriting takes no simulated time, so a rotation cannot be stopped in it.
  it.each(['Accepting', 'AwaitingCredentials', 'Issuing'])(
    'a rotation that was in %s finishes on the restored etcd backup',
    async (stage) => {
      const cluster = await aBackedUpCluster();
      await cluster.stopIn(stage, ALL);
      cluster.destroy();

      await cluster.restore(cluster.backup);
      await cluster.finish(ALL);

      await cluster.expectClean();
    },
  );

  it.each(['Dropping', 'Finalizing'])(
    'a rotation that was in %s is blocked until the restored etcd backup is re-encrypted',
    async (stage) => {
      const cluster = await aBackedUpCluster();
      await cluster.stopIn(stage, ALL);
      cluster.destroy();

      await cluster.restore(cluster.backup);
      expect(await cluster.blocked(ALL)).toContain('ichor etcd reencrypt');
      await cluster.ok('etcd reencrypt');
      await cluster.finish(ALL);

      await cluster.expectClean();
    },
  );

  it('a directory imported in mid-rotation can restore it and finish, with the worker still connected', async () => {
    const cluster = await aBackedUpCluster();
    const command = 'cluster rotate --only kubernetes,etcd,etcd-encryption';
    await cluster.stopIn('Rewriting', command);
    await cluster.sleep(120_000);
    await cluster.ok('cluster import --dir imported --talosconfig talosconfig');
    cluster.destroy();

    await cluster.restore(cluster.backup, 'imported');
    expect(cluster.world.find('w1').node.ready).toBe('True');
    await cluster.finish(`${command} --dir imported`);

    expect(unreadableObjects(cluster.world, cluster.world.find('cp1'))).toEqual([]);
    await cluster.ok('cluster status --check --dir imported');
  });

  it('ichor operation join-config refuses to build the replacement from the config of another cluster', async () => {
    const cluster = await aBackedUpCluster();
    await cluster.stopIn('Accepting', 'cluster rotate --only talos-token');
    cluster.destroy();
    writeFileSync(join(cluster.path, 'other.yaml'), cluster.world.find('cp1').born.replace('abcdef.', 'uvwxyz.'));

    const run = await cluster.ichor('operation join-config --from other.yaml --to join.yaml');

    exited(run, 'refused');
    expect(run.stderr).toContain('differs from the store in bootstrap-token');
  });
});
