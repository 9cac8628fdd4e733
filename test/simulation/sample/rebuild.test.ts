import { expect, it } from 'vitest';
import { ROTATION_POLICY, TALOS_CLUSTER } from '../../../api/v1alpha1/resources/index.ts';
import { backUpRegistered } from '../../../internal/operations/export/registered.ts';
import { registerWithController } from '../../../internal/operations/register.ts';
import { objectsOf, openKubernetesStore, SECRET } from '../../../internal/store/kubernetes/index.ts';
import { readRetiredKeys } from '../../../internal/store/retired-keys.ts';
import { openBundle } from '../../../pkg/bundle/index.ts';
import { CLUSTER } from '../journeys/controller/management.ts';
import { aManagedCluster } from './managed-cluster.ts';

const KEY = { targets: ['etcd-encryption'] };
const EXPORTING = {
  clusters: { names: [CLUSTER.name] },
  etcdEncryption: {},
  export: { recipients: ['age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p'] },
};
const holding = (bytes) => ({ data: { 'secrets.yaml': Buffer.from(bytes).toString('base64') } });

async function aRotatedCluster() {
  const cluster = await aManagedCluster();
  const { client, store, wait } = cluster.management;
  const [secrets, clusters, policies] = [SECRET, TALOS_CLUSTER, ROTATION_POLICY].map((type) =>
    objectsOf(client, type, CLUSTER.namespace),
  );
  const first = await store.readBundle();
  await cluster.rotate('key', KEY);
  await cluster.until('key', 'Completed');
  await wait(10_000);
  const latest = (await backUpRegistered({ store }, { path: 'latest' })).bytes;
  const { spec } = await store.readCluster();
  const rebuild = (apply) =>
    cluster.whileStopped(async () => {
      for (const plural of ['talosoperations', 'talosclusters', 'talosmachines', 'secrets'])
        cluster.management.api.restore(plural, []);
      await apply();
    });
  return { ...cluster, client, store, wait, secrets, clusters, policies, first, latest, spec, rebuild };
}

it('a controller that is rebuilt from an outdated git exports nothing, until it has taken the corrected bundle', async () => {
  const { store, wait, secrets, clusters, policies, first, latest, spec, ...cluster } = await aRotatedCluster();
  const applies = cluster.applies();
  await cluster.rebuild(async () => {
    await secrets.create('git', holding(first.expose()));
    await clusters.create(CLUSTER.name, { spec: { ...spec, initialBundleSecretRef: { name: 'git' } } });
    await policies.create('weekly', { spec: EXPORTING });
    await cluster.rotate('key', KEY);
  });
  await wait(40_000);
  expect(await secrets.get(`${CLUSTER.name}-export`)).toBeUndefined();

  await secrets.patch('git', holding(latest));
  await cluster.until('key', 'Completed');
  await wait(40_000);

  expect((await store.readCluster()).status.findings).toEqual([]);
  expect(await readRetiredKeys(store)).toHaveLength(1);
  expect(await secrets.get(`${CLUSTER.name}-export`)).toBeDefined();
  const setAside = (await secrets.list()).filter(({ metadata }) => metadata.name.includes('.recovery.'));
  expect(setAside).toMatchObject([holding(first.expose())]);
  expect(cluster.applies()).toBe(applies);
});

it('register stores the history before the bundle, and no manifest from git then changes a key', async () => {
  const { client, wait, secrets, policies, first, latest, spec, ...cluster } = await aRotatedCluster();
  const [applies, created] = [cluster.applies(), []];
  const request = (call) => {
    if (call.method === 'POST') created.push(call.body.metadata.name);
    return client.request(call);
  };
  await cluster.rebuild(async () => {
    const document = await openBundle(latest, { path: 'latest' });
    await registerWithController({ ...client, request }, { ...CLUSTER, endpoints: spec.endpoints, document });
    await cluster.rotate('key', { targets: ['etcd-encryption', 'bootstrap-token'] });
    await secrets.create('own', { data: { key: first.bundle.secretboxEncryptionSecret.expose() } });
    await cluster.policy({ etcdEncryption: { keySecretRef: { name: 'own' } } });
  });
  await cluster.until('key', 'NameReused');
  await wait(40_000);

  expect(created.slice(-2)).toEqual([spec.bundleSecretRef.name, CLUSTER.name]);
  expect((await policies.get('keys')).status.clusters).toMatchObject([{ reason: 'KeyReplaced', replacedBy: 'key' }]);
  expect(cluster.applies()).toBe(applies);
});

it('a renamed policy keeps the export current, and a renamed TalosCluster keeps its retired keys', async () => {
  const { client, wait, secrets, clusters, policies, spec, ...cluster } = await aRotatedCluster();
  const exports = async () => (await secrets.list()).filter(({ metadata }) => metadata.name.includes('-export'));
  await policies.create('weekly', { spec: EXPORTING });
  await wait(20_000);
  const [before] = await exports();
  await policies.delete('weekly');
  await policies.create('monthly', { spec: EXPORTING });
  await cluster.rotate('token', { targets: ['bootstrap-token'] });
  await cluster.until('token', 'Completed');
  await wait(30_000);
  expect(await exports()).toHaveLength(1);
  expect((await exports())[0].data).not.toEqual(before.data);

  await clusters.delete(CLUSTER.name);
  await clusters.create('renamed', { spec });
  await wait(20_000);
  expect(await readRetiredKeys(openKubernetesStore({ client }, { ...CLUSTER, name: 'renamed' }))).toHaveLength(1);
});

it('a recreated rotation to a supplied bundle is Completed, unless that bundle has new secrets', async () => {
  const cluster = await aManagedCluster();
  const rotation = (name) => ({ targets: ['bootstrap-token'], to: { secretRef: { name } } });
  for (const [source, reason] of [
    ['own-1', 'Completed'],
    ['own-1', 'Completed'],
    ['own-2', 'NameReused'],
  ]) {
    await cluster.rotate('own', rotation(source));
    await cluster.until('own', reason);
    await cluster.operations.delete('own');
    await cluster.management.wait(10_000);
  }
});
