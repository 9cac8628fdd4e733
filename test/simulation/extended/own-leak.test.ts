import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { describe, expect, it } from 'vitest';
import { CONFIG_MAP, objectsOf } from '../../../internal/store/kubernetes/objects.ts';
import { CLUSTER } from '../journeys/controller/management.ts';
import { exited } from '../sample/cli-cluster.ts';
import { aManagedCluster } from '../sample/managed-cluster.ts';

const LEAK = { compromised: true };
const recipient = await identityToRecipient(await generateX25519Identity());
const POLICY = { export: { recipients: [recipient] }, talosToken: { interval: '30d' } };

async function aCluster(isOwn = true) {
  const cluster = await aManagedCluster(0, 1, undefined, isOwn);
  const { api, client, store, wait } = cluster.management;
  const configMaps = objectsOf(client, CONFIG_MAP, CLUSTER.namespace);
  await configMaps.create('kube-root-ca.crt', {});
  async function handOff(name: string) {
    await cluster.until(name, 'AwaitingCredentials');
    exited(await cluster.ichor('cluster credentials --acknowledge --yes'));
  }
  return {
    ...cluster,
    handOff,
    async complete(name: string, rotation) {
      await cluster.rotate(name, rotation);
      if (rotation.compromised) await handOff(name);
      await cluster.until(name, 'Completed');
    },
    /** What the check and the TalosCluster say. */
    async verdict() {
      // The simulated kubeconfig keeps the first CA, so the CLI recognises the cluster by the CA that it publishes.
      const data = { 'ca.crt': (await store.readState()).bundle.kubernetes.certificate.pem };
      if (isOwn) await configMaps.patch('kube-root-ca.crt', { data });
      await wait(30_000);
      const { code, stdout } = await cluster.ichor('cluster status --check -o json');
      const { conditions } = api.all('talosclusters')[0].status;
      const healthy = conditions.find(({ type }) => type === 'Healthy').status;
      return { code, healthy, kinds: JSON.parse(stdout).findings.map(({ kind }) => kind) };
    },
  };
}

const UNEXPORTED = { code: 11, healthy: 'False', kinds: ['Unexported'] };
const HEALTHY = { code: 0, healthy: 'True', kinds: [] };

describe("an encryption key from a leak response in the controller's own cluster", () => {
  it('fails the check until the advised export, also without the operation', async () => {
    const cluster = await aCluster();
    exited(await cluster.ichor('cluster bundle-export'));

    exited(await cluster.ichor('cluster rotate --all --compromised --yes --follow'));

    expect(await cluster.verdict()).toEqual(UNEXPORTED);
    await cluster.operations.delete((await cluster.operations.list())[0].metadata.name);
    exited(await cluster.ichor('cluster bundle-export --format talosctl --to partial.yaml'));
    expect(await cluster.verdict()).toEqual(UNEXPORTED);
    const [command] = cluster.management.api.all('talosclusters')[0].status.next.commands;
    exited(await cluster.run(`${command.replace('ichor ', '')} --to job.age --force --recipient ${recipient}`));
    expect(await cluster.verdict()).toEqual(HEALTHY);
    // That export is outdated now, but still has the key.
    await cluster.complete('token', { targets: ['bootstrap-token'] });
    expect(await cluster.verdict()).toEqual(HEALTHY);
  });

  it('is a finding from the switch on', async () => {
    const cluster = await aCluster();
    await cluster.rotate('leak', LEAK);
    await cluster.handOff('leak');
    for (let tries = 0; tries < 2_000 && (await cluster.operations.get('leak')).status?.stage !== 'Issuing'; tries += 1)
      await cluster.management.wait(100);
    await cluster.operations.patch('leak', { spec: { paused: true } });

    expect((await cluster.verdict()).kinds).toContain('Unexported');

    exited(await cluster.ichor('cluster bundle-export'));
    await cluster.operations.patch('leak', { spec: { paused: false } });
    await cluster.until('leak', 'Completed');
    expect(await cluster.verdict()).toEqual(HEALTHY);
  });

  it("needs no more than a policy's export", async () => {
    const cluster = await aCluster();
    await cluster.complete('leak', LEAK);

    await cluster.policy(POLICY);

    expect(await cluster.verdict()).toEqual(HEALTHY);
  });

  it("does not count a policy's export that the key encrypts", async () => {
    const cluster = await aCluster();
    await cluster.policy(POLICY);
    const keyRotation = { targets: ['etcd-encryption'], resources: ['secrets', '*.apps'] };
    await cluster.operations.create('all', {
      spec: { clusterRef: { name: 'prod' }, type: 'key-rotation', keyRotation },
    });
    await cluster.until('all', 'AwaitingExport');
    exited(await cluster.ichor('cluster bundle-export'));
    await cluster.until('all', 'Completed');

    await cluster.complete('leak', LEAK);

    expect(await cluster.verdict()).toEqual(UNEXPORTED);
  });

  it.each([
    ['that the owner supplied', { ...LEAK, to: { secretRef: { name: 'own-1' } } }, true],
    ['in a separate management cluster', LEAK, false],
  ])('is no finding for one %s', async (_name, rotation, isOwn) => {
    const cluster = await aCluster(isOwn);

    await cluster.complete('leak', rotation);

    expect((await cluster.verdict()).kinds).not.toContain('Unexported');
  });
});
