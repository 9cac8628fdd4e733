import { describe, expect, it } from 'vitest';
import { CHECKERS, run } from '../harness/index.ts';
import { aCaCluster } from '../sample/ca-cluster.ts';
import { exited, mint } from '../sample/cli-cluster.ts';
import { shortened } from '../scenarios.ts';
import { failuresOf } from '../verdict.ts';

const NEXT = { talosVersion: '1.15.0', shape: 'typed-etcd' };
const rebootsIn = (world) => world.machines().map(({ boot }) => boot - 1);

describe('a rotation of the etcd CA with no option', () => {
  it.each([
    ['on Talos 1.15', NEXT, 0],
    ['on Talos 1.15 with signed kubelet certificates', { ...NEXT, serverTlsBootstrap: true }, 0],
    ['on 1.15.0-beta.1', { ...NEXT, talosVersion: '1.15.0-beta.1' }, 2],
    ['through a firewall', { ...NEXT, closedPorts: [2379, 2380] }, 2],
  ])('keeps every invariant %s', async (_name, more, reboots) => {
    const targets = ['talos', 'kubernetes', 'etcd'];
    const scenario = shortened({
      seed: 1,
      controlPlanes: 3,
      workers: 0,
      targets,
      ...more,
    });

    const result = await run(scenario, { mint, checkers: CHECKERS });

    expect(failuresOf(scenario, result)).toEqual([]);
    expect(rebootsIn(result.world)).toEqual([reboots, reboots, reboots]);
  });

  it('ends the connections of leaked credentials by restarting apid', async () => {
    const cluster = await aCaCluster(1, NEXT);

    exited(await cluster.run('cluster rotate --all --compromised --yes --follow --settle 1s'));

    expect(cluster.world.machines().map(({ boot, apid }) => [boot, apid.restarts])).toEqual([[1, 1]]);
  });

  it('reboots only the control plane that has not been upgraded', async () => {
    const cluster = await aCaCluster(3, { talosVersion: '1.15.0', shape: 'typed' });
    cluster.world.find('cp2').version = '1.14.1';

    const printed = exited(await cluster.run('cluster rotate --only etcd --yes'));

    expect(rebootsIn(cluster.world)).toEqual([0, 2, 0]);
    expect(printed).toContain('2 to 9 reboots');
  });

  it('still reboots for a token that an older node loads only at boot', async () => {
    const cluster = await aCaCluster(1, { talosVersion: '1.15.0', shape: 'legacy', workers: 1 });
    cluster.world.find('w1').version = '1.13.9';

    exited(await cluster.run('cluster rotate --only etcd,talos-token --yes'));

    expect(rebootsIn(cluster.world)).toEqual([1, 1]);
  });

  it('reboots with --reboots always', async () => {
    const cluster = await aCaCluster(1, NEXT);

    exited(await cluster.run('cluster rotate --only etcd --reboots always --yes'));

    expect(rebootsIn(cluster.world)).toEqual([2]);
  });

  it('stores nothing about spared nodes on Talos 1.14', async () => {
    const cluster = await aCaCluster(1);

    exited(await cluster.run('cluster rotate --only etcd --yes'));

    expect(rebootsIn(cluster.world)).toEqual([2]);
    expect(exited(await cluster.run('operation get -o json'))).not.toMatch(/"(reboots|spared|certainReboots)":/);
  });
});
