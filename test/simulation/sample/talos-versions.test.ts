import { describe, expect, it } from 'vitest';
import { storeConfiguration } from '../../../internal/simulator/index.ts';
import { readMachineConfig } from '../../../pkg/machineconfig/index.ts';
import { CHECKERS, run } from '../harness/index.ts';
import { failuresOf } from '../verdict.ts';
import { aCluster, exited, mint } from './cli-cluster.ts';

const NEXT = { talosVersion: '1.15.0', shape: 'typed-etcd' };
const count = ({ lines }, pattern) => lines.filter(({ what }) => pattern.test(what)).length;

describe('a rotation on Talos 1.9', () => {
  const OLDEST = { talosVersion: '1.9.6', shape: 'legacy', workers: 1 };

  it('verifies a staged token although this version has no persistent config resource', async () => {
    const cluster = await aCluster(1, OLDEST);

    exited(await cluster.ichor('cluster rotate --only talos-token --yes'));

    const old = mint.bundle().bundle.trustdToken.expose();
    expect(cluster.world.machines().map(({ config, boot }) => [config.includes(old), boot])).toEqual([
      [false, 2],
      [false, 2],
    ]);
  });
});

describe('a rotation of the etcd CA on Talos 1.15', () => {
  it.each([
    ['1.15.0', 'typed-etcd', 6],
    ['1.15.0-beta.1', 'typed', 0],
  ])('keeps quorum on %s with %s configs, through %i restarts of etcd', async (talosVersion, shape, restarts) => {
    const scenario = { seed: 1, controlPlanes: 3, workers: 0, targets: ['etcd'], talosVersion, shape };

    const result = await run(scenario, { mint, checkers: CHECKERS });

    expect(failuresOf(scenario, result)).toEqual([]);
    expect(count(result.world, /etcd stopped for its new CAs/)).toBe(restarts);
    expect(count(result.world, /reboot begins/)).toBe(6 - restarts);
    for (const { config } of result.world.planes())
      expect([config.includes('kind: EtcdCAConfig'), /^ +etcd:/m.test(config)]).toEqual([restarts > 0, restarts === 0]);
  });

  it("keeps an extra CA that the cluster's owner added to acceptedCAs", async () => {
    const extra = mint.bundle().bundle.aggregator.certificate;
    const listed = `kind: EtcdCAConfig\nacceptedCAs: [${JSON.stringify(extra.pem)}]`;
    const scenario = { seed: 1, controlPlanes: 1, workers: 0, targets: ['etcd'], ...NEXT };
    async function beside(world) {
      for (const each of world.planes())
        storeConfiguration(world, each, each.config.replace('kind: EtcdCAConfig', listed), { staged: false });
    }

    const { end, world } = await run(scenario, { mint, checkers: [], beside });

    expect(end).toBe('done');
    const [node] = world.planes();
    const { bundle, accepted } = readMachineConfig(node.config).etcd;
    expect(accepted.map(({ fingerprint }) => fingerprint)).toEqual([extra.fingerprint]);
    expect(bundle[0].fingerprint).not.toBe(world.mint.bundle().bundle.etcd.certificate.fingerprint);
  });
});

describe('a change of the etcd CAs by hand on Talos 1.15', () => {
  async function withExtraCa() {
    const cluster = await aCluster(3, NEXT);
    const node = cluster.world.find('cp1');
    const listed = `kind: EtcdCAConfig\nacceptedCAs: [${JSON.stringify(mint.ca('etcd', 1).certificate.pem)}]`;
    storeConfiguration(cluster.world, node, node.config.replace('kind: EtcdCAConfig', listed), { staged: false });
    return {
      ...cluster,
      node,
      running: () => [node.plane.apiServer, node.plane.scheduler].map((each) => each.isRunning),
    };
  }

  it('restarts only etcd and kube-apiserver, which the advice for removing that CA mentions', async () => {
    const { node, sleep, ichor } = await withExtraCa();
    const instances = () => ['etcd', 'apiServer', 'scheduler'].map((name) => node.plane[name].instance);
    const before = instances();

    await sleep(90_000);

    expect(instances().map((each, index) => each - before[index])).toEqual([1, 1, 0]);
    expect(exited(await ichor('cluster status')).replaceAll(/\s+/g, ' ')).toMatch(/EtcdCAConfig.*one node at a time/);
  });

  it('takes the static pods away while etcd stays down', async () => {
    const { node, sleep, running } = await withExtraCa();
    while (node.plane.etcd.isRunning) await sleep(100);
    node.stoppedByConfig = 'etcd';

    await sleep(90_000);
    expect(running()).toEqual([false, false]);
    node.stoppedByConfig = undefined;
    await sleep(90_000);

    expect(running()).toEqual([true, true]);
  });
});

describe('a node with NTS', () => {
  it('is not rebooted while NTS fails, although plain NTP works', async () => {
    const cluster = await aCluster(1);
    Object.assign(cluster.world.find('cp1').hardware, { timeServers: { 'time.example': true }, ntsFails: true });

    const result = await cluster.ichor('cluster rotate --only etcd --yes');

    exited(result, 'refused');
    expect(result.stderr).toContain('NTS needs TCP port 4460');
  });
});

describe('a machine config document of a kind that Ichor does not know', () => {
  const { bundle } = mint.bundle();

  it.each([
    ['talos-token', 'talos-token', `token: ${bundle.trustdToken.expose()}`],
    ['talos', 'talos', `key: ${btoa(bundle.talos.key.expose())}`],
    ['etcd-encryption', 'service-account', `key: ${JSON.stringify(bundle.serviceAccount.privateKey.expose())}`],
  ])('blocks a rotation of %s if the document contains the secret %s', async (target, secret, field) => {
    const cluster = await aCluster(1, NEXT);
    const [node] = cluster.world.planes();
    const config = `${node.config}---\napiVersion: v1alpha1\nkind: FutureConfig\n${field}\n`;
    storeConfiguration(cluster.world, node, config, { staged: false });

    const result = await cluster.ichor(`cluster rotate --only ${target} --yes`);

    exited(result, 'refused');
    expect(result.stderr).toContain(`its FutureConfig document holds the secret ${secret},`);
  });
});
