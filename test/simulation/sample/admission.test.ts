import { globSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { JOIN_TARGETS } from '../../../api/v1alpha1/index.ts';
import { powerOff, storeConfiguration } from '../../../internal/simulator/index.ts';
import { aCaCluster } from './ca-cluster.ts';
import { CHECK, exited } from './cli-cluster.ts';

const JOIN = `cluster rotate --only ${JOIN_TARGETS.join()} --yes`;
const nextOf = async (cluster) => JSON.parse(exited(await cluster.run(CHECK), 'check-failed')).next;

/** Runs a rotation, and gives a node the config that it had before. */
async function withOldConfig(cluster, node, line) {
  const machine = cluster.world.find(node);
  const { config } = machine;
  exited(await cluster.run(line));
  storeConfiguration(cluster.world, machine, config, { staged: false });
  await cluster.sleep(60_000);
}

describe('--if-older-than', () => {
  it('rotates once in each period of its length, also in one that summer time shortens', async () => {
    const cluster = await aCaCluster(1);
    const start = cluster.world.clock.now();
    const rotated = [];
    for (const hour of [0, 20, 24, 25, 47]) {
      await cluster.sleep(start + hour * 3_600_000 - cluster.world.clock.now());
      const before = cluster.read('secrets.yaml');
      exited(await cluster.run('cluster rotate --only talos-token --if-older-than 24h --yes'));
      if (cluster.read('secrets.yaml') !== before) rotated.push(hour);
    }
    expect(rotated).toEqual([0, 24, 47]);
  });

  it('does nothing if the secret was rotated recently, unless it has leaked or --compromised is given', async () => {
    const cluster = await aCaCluster(1);
    const job = (only) => `cluster rotate --only ${only} --if-older-than 90d --yes`;
    exited(await cluster.run(JOIN));
    expect(exited(await cluster.run(job('talos-token')))).toContain('Nothing to do');

    for (const line of [`${job('talos-token')} --compromised`, job('bootstrap-token')]) {
      const before = cluster.read('secrets.yaml');
      exited(await cluster.run(line));
      expect(cluster.read('secrets.yaml'), line).not.toBe(before);
    }
  });
});

describe('an invalid option value', () => {
  it('is refused by every command that accepts the option', async () => {
    const cluster = await aCaCluster(1, { workers: 1 });
    const { address } = cluster.world.find('w1');
    const start = 'cluster rotate --only talos --compromised --yes --settle 1s';
    const expectRefused = async (command) => {
      for (const [name, said] of [
        ['w9', 'no such Node'],
        [address, 'that is the address of w1'],
        ['cp1', 'only workers can be excluded'],
      ]) {
        const run = await cluster.run(`${command} --exclude-node ${name}`);
        exited(run, 'refused');
        expect(run.stderr, command).toContain(said);
      }
    };
    await expectRefused(start);
    await expectRefused('config apply --yes');
    exited(await cluster.run(start), 'handoff');
    const before = exited(await cluster.run('operation get -o json'));

    await expectRefused('operation resume');
    await expectRefused('cluster rotate --yes');
    exited(await cluster.run('operation resume --restart-policy system'), 'usage');

    expect(exited(await cluster.run('operation get -o json'))).toBe(before);
    exited(await cluster.run('operation resume --exclude-node w1'));
  });
});

describe('the next step that Ichor advises', () => {
  it('is a manual fix for a Talos 1.12 worker that missed a leak response and needs a reboot to take the new token', async () => {
    const cluster = await aCaCluster(1, { workers: 1, talosVersion: '1.12.0', shape: 'legacy' });
    exited(await cluster.run(`${JOIN} --compromised --exclude-node w1`));

    const next = await nextOf(cluster);

    expect(next).toMatchObject({ action: 'fix', description: expect.stringContaining('needs a reboot') });
    exited(await cluster.run('config apply --approve-node w1 --yes'), 'refused');
  });

  it('is to repair the reachable nodes first if one worker has drifted and another is off', async () => {
    const cluster = await aCaCluster(1, { workers: 2 });
    await withOldConfig(cluster, 'w1', 'cluster rotate --only talos-token --yes');
    powerOff(cluster.world, cluster.world.find('w2'), undefined);

    const { args } = await nextOf(cluster);

    expect(args.join(' ')).toBe('config apply --exclude-node w2');
    exited(await cluster.run(`${args.join(' ')} --yes`));
    expect(await nextOf(cluster)).toMatchObject({ action: 'fix', description: expect.stringContaining('w2') });
  });

  it('after a partial leak response is to rotate the remaining leaked secrets, with the same worker excluded', async () => {
    const cluster = await aCaCluster(1, { workers: 2 });
    exited(await cluster.run('cluster rotate --only talos-token --compromised --exclude-node w1 --yes'));
    expect((await nextOf(cluster)).args.join(' ')).toBe(
      'cluster rotate --only bootstrap-token,cluster-identity --compromised --exclude-node w1',
    );

    powerOff(cluster.world, cluster.world.find('w2'), undefined);

    expect(await nextOf(cluster)).toMatchObject({ action: 'power-on', node: 'w2' });
  });

  it('is printed when a rotation is refused because of drift', async () => {
    const cluster = await aCaCluster(1, { workers: 1 });
    await withOldConfig(cluster, 'w1', 'cluster rotate --only talos-token --yes');

    const run = await cluster.run('cluster rotate --only talos --yes');

    exited(run, 'refused');
    expect(run.stderr).toContain(`Run: ichor config apply --dir ${cluster.path}`);
    expect(run.stderr).not.toContain('cluster status');
  });
});

it('ichor cluster credentials does not overwrite a working talosconfig if the Talos CA in the bundle is old', async () => {
  const cluster = await aCaCluster(1);
  const bundle = cluster.read('secrets.yaml');
  exited(await cluster.run('cluster rotate --only talos --yes --follow --settle 1s'));
  const talosconfig = cluster.read('talosconfig');
  writeFileSync(join(cluster.path, 'secrets.yaml'), bundle);
  // With its copy of the new keys, the command would restore the bundle.
  for (const copy of globSync(join(cluster.path, 'documents/unexported.*'))) rmSync(copy);

  exited(await cluster.run('cluster credentials'), 'refused');

  expect(cluster.read('talosconfig')).toBe(talosconfig);
});
