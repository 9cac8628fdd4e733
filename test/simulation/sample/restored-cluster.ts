import { expect } from 'vitest';
import { parse } from 'yaml';
import { IDENTITY } from '../../../internal/simulator/encryption.ts';
import { hasBootstrapSecret, storeConfiguration, storedObjects } from '../../../internal/simulator/index.ts';
import { etcdKeyOf, storeUnder, unreadableObjects } from '../../../internal/simulator/kube/at-rest.ts';
import { SECRETS } from '../../../internal/simulator/kube/config-maps.ts';
import { bootstrapSecretName } from '../../../pkg/kube/index.ts';
import { layoutFrom, readLayout, renderLayout } from '../../../pkg/machineconfig/index.ts';
import { aCluster, CHECK, exited, failedChecksOf } from './cli-cluster.ts';

/**
 * A cluster that was backed up, changed by these commands, and then restored as the guide describes, up to `config
 * apply`. The simulator cannot load a snapshot, so this function puts the snapshot's contents back itself. `withPatch:
 * false` builds the control plane config from an earlier release's patch, which has only the snapshot's keys.
 */
export async function restoredAfter(commands: readonly string[], { controlPlanes = 1, withPatch = true } = {}) {
  const cluster = await aCluster(controlPlanes);
  const { world, ichor, sleep } = cluster;
  const { kubernetes, bundle } = world;
  const { name } = JSON.parse(exited(await ichor('etcd backup now -o json')));
  const [objects, published] = [storedObjects(world), { ...kubernetes.authentication }];
  const token = kubernetes.storage.find(SECRETS, 'kube-system', bootstrapSecretName(bundle.bootstrapToken));
  const oldLayout = readLayout(world.planes()[0].config, 'the config');
  for (const command of commands) exited(await ichor(`${command} --yes --follow --settle 1s`));
  const [layout, secrets] = [readLayout(world.planes()[0].config, 'the config'), cluster.read('secrets.yaml')];

  exited(await ichor(`etcd backup decrypt ${name} --to restore.db`));
  const patch = cluster.read('restore.db.patch.yaml').split('---\n').at(-1);
  const patched = withPatch ? layoutFrom(parse(patch).config.resources, 'the patch') : oldLayout;
  if (!hasBootstrapSecret(world, bundle.bootstrapToken.expose())) SECRETS.create(world, token);
  // Only Secrets were encrypted at the time of the backup.
  for (const object of storedObjects(world)) {
    const key = object.resource === SECRETS ? objects[0].key : IDENTITY;
    storeUnder(world, objects.find((each) => etcdKeyOf(each) === etcdKeyOf(object)) ?? { ...object, key });
  }
  for (const field of ['client', 'requestheader'])
    kubernetes.authentication[field] = [...published[field], ...kubernetes.authentication[field]];
  for (const plane of world.planes())
    storeConfiguration(world, plane, renderLayout(plane.config, patched, 'the config'), { staged: false });
  await sleep(120_000);

  return {
    ...cluster,
    patched,
    /** Checks that no replaced secret works or is trusted, every object is readable, and the bundle is unchanged. */
    async expectCurrent(exposed = []) {
      const keys = (rules) => rules.map(({ resources, ciphers }) => [resources, ciphers.filter(({ name }) => name)]);
      for (const plane of world.planes()) {
        expect(keys(readLayout(plane.config, 'the config'))).toEqual(keys(layout));
        expect(unreadableObjects(world, plane)).toEqual([]);
      }
      expect(storedObjects(world).length).toBeGreaterThanOrEqual(objects.length - 1);
      expect(cluster.read('secrets.yaml')).toBe(secrets);
      expect(failedChecksOf(await ichor(CHECK))).toEqual({ exposed, others: [] });
    },
  };
}
