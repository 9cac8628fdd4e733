import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { addVirtualNode, loseNode, moveNode, replaceNode } from '../../../internal/simulator/topology.ts';
import { storeConfiguration } from '../../../internal/simulator/transitions.ts';
import { exited } from '../sample/cli-cluster.ts';
import { aTroubledCluster } from '../sample/troubled-cluster.ts';

const ETCD = 'cluster rotate-ca --ca etcd';

describe('a control plane that is lost after the point of no return', () => {
  it('can be retired with a warning, and the rotation finishes on the other two', async () => {
    const cluster = await aTroubledCluster(3, 0);
    await cluster.loseIn('Issuing', 'cp3', ETCD);
    exited(await cluster.ichor('operation retire-node --node cp33 --yes'), 'refused');

    const printed = await cluster.ok('operation retire-node --node cp3 --yes');

    expect(printed).toMatch(/each reboot .* interrupts the Kubernetes API.*--replace.*run: ichor cluster rotate/s);
    await cluster.finish(ETCD);
    await cluster.expectRotated(['cp1', 'cp2']);
  });

  it('can be replaced twice under the same name, and the replacement is not retired when it reboots', async () => {
    const cluster = await aTroubledCluster(3, 0);
    let lost = await cluster.loseIn('Issuing', 'cp3', ETCD);

    for (const isLast of [false, true]) {
      await cluster.ok('operation retire-node --node cp3 --replace --yes');
      expect(await cluster.blocked(ETCD)).toMatch(/AwaitingReplacement.*ichor operation join-config/s);
      lost = await cluster.replace(lost, 'cp3');
      if (isLast) break;
      loseNode(cluster.world, lost);
      await cluster.sleep(60_000);
    }

    await cluster.finish(ETCD);
    await cluster.expectRotated(['cp1', 'cp2', 'cp3']);
  });

  it('is advised join-config if its replacement has keys of no step, and that config ends the block', async () => {
    const cluster = await aTroubledCluster(3, 0);
    const rotate = 'cluster rotate --only etcd-encryption';
    const lost = await cluster.loseIn('Issuing', 'cp3', rotate);
    await cluster.ok('operation retire-node --node cp3 --replace --yes');
    await cluster.blocked(rotate);
    const config = lost.born.replace('name: key2', 'name: key1');
    const joined = replaceNode(cluster.world, lost, { name: 'cp4', config });
    await cluster.sleep(90_000);

    expect(await cluster.blocked(rotate)).toContain('the keys of cp4 match no step');
    const { remedies } = JSON.parse((await cluster.ichor('operation get -o json')).stdout).status;
    writeFileSync(join(cluster.path, 'controlplane.yaml'), config);
    await cluster.ok(remedies[0].args.join(' '));
    storeConfiguration(cluster.world, joined, cluster.read('join.yaml'), { staged: false });
    expect(await cluster.blocked(rotate)).toMatch(/written-through-cp4.*ichor etcd reencrypt/s);
    await cluster.ok('etcd reencrypt');

    await cluster.finish(rotate);
    await cluster.expectRotated(['cp1', 'cp2', 'cp4']);
  });

  it('gets no join config from a file whose secrets differ from those of the cluster', async () => {
    const cluster = await aTroubledCluster(3, 0);
    const { born, join: held } = await cluster.loseIn('Accepting', 'cp3', ETCD);
    const other = born.replace(held.secrets.talosToken.expose(), 'abcdef.0123456789abcdef');
    writeFileSync(join(cluster.path, 'other.yaml'), other);

    const run = await cluster.ichor('operation join-config --from other.yaml --to join.yaml');

    exited(run, 'refused');
    expect(run.stderr).toContain('differs from the config of cp1 in talos-token');
    expect(run.stderr).toContain('Start from a config that was generated');
  });
});

describe('a Node object with no Talos machine behind it', () => {
  const TOKEN = 'cluster rotate --only talos-token';

  it('is named in the error if it has no address, and can be excluded', async () => {
    const { world, ichor, finish } = await aTroubledCluster(1, 0);
    addVirtualNode(world, 'virtual');

    expect((await ichor(`${TOKEN} --yes`)).stderr).toContain('Nodes without an address: virtual');
    expect(await finish(`${TOKEN} --exclude-node virtual`)).toContain('virtual was left out');
  });

  it('is named in the error if it is left over from a hostname change, and can be excluded', async () => {
    const { world, ichor, ok, finish, sleep } = await aTroubledCluster(1, 0);
    moveNode(world, world.find('cp1'), { name: 'renamed' });
    await sleep(90_000);
    const cause = /cp1.* was left behind: its address \S+ now belongs to renamed/;

    expect((await ichor(`${ETCD} --yes`)).stderr).toMatch(cause);
    expect(await ok('cluster status')).toMatch(cause);
    expect(await finish(`${ETCD} --exclude-node cp1`)).not.toContain('left out');
  });
});
