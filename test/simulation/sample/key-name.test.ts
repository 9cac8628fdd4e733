import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { storageKeysOf } from '../../../internal/simulator/encryption.ts';
import { addSecrets, storeConfiguration, unreadableObjects } from '../../../internal/simulator/index.ts';
import { relabelObjects } from '../../builders/simulated-cli.ts';
import { aCluster, CHECK, exited } from './cli-cluster.ts';

async function aClusterToRename(controlPlanes: number) {
  const cluster = await aCluster(controlPlanes);
  const { world, sleep } = cluster;
  return {
    ...cluster,
    async apply(nodes: string[], edit: (config: string) => string) {
      for (const node of world.planes().filter(({ name }) => nodes.includes(name)))
        storeConfiguration(world, node, edit(node.config), { staged: false });
      await sleep(60_000);
    },
    names: () =>
      world.planes().map(({ config }) =>
        storageKeysOf(config)
          .map(({ name }) => name)
          .join(),
      ),
    unreadable: () => world.planes().flatMap((plane) => unreadableObjects(world, plane)),
  };
}

const toKey1 = (config: string) => config.replace('name: key2', 'name: key1');

describe('the current encryption key, renamed in a machine config,', () => {
  it('is reported as drift on two of three control planes, and the repair keeps every object readable', async () => {
    const { ichor, world, apply, names, unreadable, read } = await aClusterToRename(3);
    const texts = () => [...world.planes().map(({ config }) => config.replaceAll(/^ +/gm, '')), read('secrets.yaml')];
    const before = texts();
    await apply(['cp2', 'cp3'], toKey1);
    addSecrets(world, 1, storageKeysOf(world.planes()[1].config)[0]);

    const status = exited(await ichor('cluster status --check --expiry-days 0'), 'check-failed');
    expect(status).toContain('cp2, etcd-encryption: has the current key as secretbox:key1, not as secretbox:key2');
    expect(status).toContain('ichor config apply');
    const output = exited(await ichor('config apply --yes'));

    expect([names(), unreadable()]).toEqual([['key2', 'key2', 'key2'], []]);
    expect(texts()).toEqual(before);
    expect(output).not.toContain('restored');
    exited(await ichor(CHECK));
  });

  it('is renamed back by ichor config apply on a single control plane, so that stored objects are readable', async () => {
    const { ichor, apply, names, unreadable } = await aClusterToRename(1);
    await apply(['cp1'], toKey1);

    expect(exited(await ichor(CHECK), 'check-failed')).toContain('not as secretbox:key2');
    exited(await ichor('config apply --yes'));

    expect([names(), unreadable()]).toEqual([['key2'], []]);
    exited(await ichor(CHECK));
  });

  it('is recognized in a plain etcd snapshot, and ichor etcd backup decrypt writes the new name to the config patch', async () => {
    const { ichor, world, apply, read, path } = await aClusterToRename(1);
    relabelObjects(world, { provider: 'secretbox', name: 'key1' });
    await apply(['cp1'], toKey1);
    const { name } = JSON.parse(exited(await ichor('etcd backup now -o json')));
    exited(await ichor(`etcd backup decrypt ${name} --to plain.db`));
    rmSync(join(path, 'plain.db.patch.yaml'));

    exited(await ichor('etcd backup decrypt plain.db'));

    expect(read('plain.db.patch.yaml').match(/name: .*/g)).toEqual(['name: key1']);
  });

  it('gets its custom name back from ichor config apply if a regenerated config reset it to key2', async () => {
    const { ichor, apply, names, unreadable, path } = await aClusterToRename(1);
    exited(await ichor('cluster rotate-key --yes --key-name key1'));
    await apply(['cp1'], (config) => config.replace('name: key1', 'name: key2'));

    exited(await ichor('config apply --yes'));

    expect([names(), unreadable()]).toEqual([['key1'], []]);
    // Without the patch, the store must not report the key's custom name as drift.
    rmSync(join(path, 'documents', 'encryption-patch.yaml'));
    exited(await ichor(CHECK));
  });
});
