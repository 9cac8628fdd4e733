import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import {
  bootstrapEtcd,
  hasBootstrapSecret,
  storedObjects,
  unreadableObjects,
  writeConfiguration,
} from '../../internal/simulator/index.ts';
import { destroyNode, replaceNode } from '../../internal/simulator/topology.ts';
import { openBundle } from '../../pkg/bundle/index.ts';
import { layoutFrom, renderLayout } from '../../pkg/machineconfig/index.ts';
import { exited } from './sample/cli-cluster.ts';
import { aTroubledCluster } from './sample/troubled-cluster.ts';

const ALL = 'cluster rotate --all --compromised';

/** One control plane and a worker, with a backup from before any rotation. */
async function aBackedUpCluster() {
  const cluster = await aTroubledCluster(1, 1);
  const { world, ichor, ok, path, read, sleep } = cluster;
  const names = () => storedObjects(world).flatMap(({ namespace, name }) => (namespace === 'default' ? [name] : []));
  const secrets = names();
  return {
    ...cluster,
    backup: JSON.parse(exited(await ichor('etcd backup now -o json'))).path,
    destroy: () => destroyNode(world, world.find('cp1')),
    /** Follows docs/guides/disaster-recovery.md until etcd is back. */
    async restore(backup, dir = '.') {
      await ok(`etcd backup decrypt ${backup} --to restore.db --dir ${dir}`);
      await ok(`cluster bundle-export --format talosctl --to current.yaml --dir ${dir}`);
      const { bundle } = await openBundle(Buffer.from(read('current.yaml')), { path: 'current.yaml' });
      const generated = writeConfiguration({ role: 'controlplane', shape: 'typed', bundle, hostname: 'cp1' });
      const { resources } = parse(read('restore.db.patch.yaml').split('---\n').at(-1)).config;
      writeFileSync(
        join(path, 'usual.yaml'),
        renderLayout(generated, layoutFrom(resources, 'the patch'), 'the config'),
      );
      await ok(`operation join-config --from usual.yaml --to join.yaml --dir ${dir}`);
      await world.mint.learn(undefined, read('join.yaml'));
      const plane = replaceNode(world, world.find('cp1'), { config: read('join.yaml') });
      bootstrapEtcd(world, plane, readFileSync(join(path, 'restore.db')));
      await sleep(90_000);
    },
    async expectClean() {
      await cluster.expectRotated(['cp1', 'w1']);
      expect(names()).toEqual(secrets);
      expect(unreadableObjects(world, world.find('cp1'))).toEqual([]);
      expect(hasBootstrapSecret(world, world.bundle.bootstrapToken.expose())).toBe(false);
      await ok('cluster status --check');
    },
  };
}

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
