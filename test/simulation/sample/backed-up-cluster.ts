import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { parse } from 'yaml';
import {
  bootstrapEtcd,
  hasBootstrapSecret,
  storedObjects,
  unreadableObjects,
  writeConfiguration,
} from '../../../internal/simulator/index.ts';
import { destroyNode, replaceNode } from '../../../internal/simulator/topology.ts';
import { openBundle } from '../../../pkg/bundle/index.ts';
import { layoutFrom, renderLayout } from '../../../pkg/machineconfig/index.ts';
import { exited } from './cli-cluster.ts';
import { aTroubledCluster } from './troubled-cluster.ts';

/** One control plane and a worker, with a backup from before any rotation. */
export async function aBackedUpCluster() {
  const cluster = await aTroubledCluster(1, 1);
  const { world, ichor, ok, path, read, sleep } = cluster;
  const names = () => storedObjects(world).flatMap(({ namespace, name }) => (namespace === 'default' ? [name] : []));
  const secrets = names();
  return {
    ...cluster,
    backup: JSON.parse(exited(await ichor('etcd backup now -o json'))).path,
    destroy: () => destroyNode(world, world.find('cp1')),
    /** Follows docs/guides/disaster-recovery.md until etcd is back, and returns what `join-config` printed. */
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
      const said = await ok(`operation join-config --from usual.yaml --to join.yaml --dir ${dir}`);
      await world.mint.learn(undefined, read('join.yaml'));
      const plane = replaceNode(world, world.find('cp1'), { config: read('join.yaml') });
      bootstrapEtcd(world, plane, readFileSync(join(path, 'restore.db')));
      await sleep(90_000);
      return said;
    },
    async expectClean(dir = '.', failedChecks = []) {
      await cluster.expectRotated(['cp1', 'w1'], dir);
      expect(names()).toEqual(secrets);
      expect(unreadableObjects(world, world.find('cp1'))).toEqual([]);
      expect(hasBootstrapSecret(world, world.bundle.bootstrapToken.expose())).toBe(false);
      const check = await ichor(`cluster status --check -o json --dir ${dir}`);
      expect(JSON.parse(exited(check, failedChecks.length === 0 ? 'ok' : 'check-failed')).failedChecks).toEqual(
        failedChecks,
      );
    },
  };
}
