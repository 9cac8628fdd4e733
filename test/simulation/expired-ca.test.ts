import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { beginReboot, createMint, WORLD_START } from '../../internal/simulator/index.ts';
import { output } from '../support/run.ts';
import { exited } from './sample/cli-cluster.ts';
import { aTroubledCluster } from './sample/troubled-cluster.ts';

const LIFETIME_MS = 3_650 * 86_400_000;

/** A cluster whose CAs for these targets expired two minutes ago. */
async function anExpiredCluster(targets: readonly string[], controlPlanes: number) {
  const madeAt = (target) => (targets.includes(target) ? WORLD_START + 60_000 - LIFETIME_MS : undefined);
  const cluster = await aTroubledCluster(controlPlanes, 1, { mint: await createMint(1, { madeAt }) });
  await cluster.sleep(180_000);
  return cluster;
}

describe('an expired Kubernetes CA', () => {
  it('is reported by ichor cluster status, by ichor config apply and by any rotation that includes other secrets', async () => {
    const { ichor, read } = await anExpiredCluster(['kubernetes'], 1);
    const before = read('secrets.yaml');

    for (const line of [
      'cluster status',
      'config apply --yes',
      'cluster rotate --all --yes',
      'cluster rotate-ca --yes',
    ]) {
      const { stdout, stderr } = await ichor(line);
      expect(stdout + stderr, line).toMatch(
        /kubernetes CA expired at 2026-11-05[\s\S]*cluster rotate --only kubernetes/,
      );
    }
    const dry = await ichor('cluster rotate --only kubernetes --dry-run');

    expect(exited(dry)).toContain('This is an outage');
    expect(read('secrets.yaml')).toBe(before);
  });

  it.each([1, 3])('is replaced on a cluster of %i control planes and a worker', async (count) => {
    const cluster = await anExpiredCluster(['kubernetes'], count);

    await cluster.finish('cluster rotate --only kubernetes');

    await cluster.expectRotated(cluster.world.machines().map(({ name }) => name));
    await cluster.ok('cluster status --check');
  });

  it('is replaced with a warning if git tracks the plain bundle', async () => {
    const { ichor, path } = await anExpiredCluster(['kubernetes'], 1);
    await output('sh', ['-ec', 'git init -q; git add -f secrets.yaml'], { cwd: path });

    const dry = await ichor('cluster rotate --only kubernetes --dry-run');

    expect(exited(dry)).toMatch(/warning: git tracks \S+secrets.yaml in plain text/);
  });

  it('is not replaced from an outdated bundle', async () => {
    const cluster = await anExpiredCluster(['kubernetes'], 1);
    const outdated = cluster.read('secrets.yaml');
    await cluster.finish('cluster rotate --only kubernetes');
    writeFileSync(join(cluster.path, 'secrets.yaml'), outdated);

    exited(await cluster.ichor('cluster rotate --only kubernetes --yes'), 'refused');

    expect(cluster.read('secrets.yaml')).toBe(outdated);
  });
});

it.each([[['etcd']], [['kubernetes', 'etcd']]])(
  'the expired CAs %j are replaced after the user reboots the control planes as advised',
  async (targets) => {
    const cluster = await anExpiredCluster(targets, 3);
    const { world } = cluster;

    const said = await cluster.blocked(`cluster rotate --only ${targets.join()}`);
    expect(said).toContain('talosctl reboot --wait=false --nodes 10.5.0.1,10.5.0.2,10.5.0.3');
    for (const plane of world.planes()) beginReboot(world, plane);
    await cluster.sleep(120_000);
    await cluster.ok('config apply --yes');

    await cluster.expectRotated(['cp1', 'cp2', 'cp3', 'w1']);
  },
);

describe('a Kubernetes CA that expires during a rotation of other secrets', () => {
  it.each([
    ['AwaitingCredentials', 'talos'],
    ['Dropping', 'talos,service-account,bootstrap-token'],
  ])('can be replaced first, so that the stopped rotation can finish (stage %s, targets %s)', async (stage, only) => {
    const madeAt = (target) => (target === 'kubernetes' ? WORLD_START + 3_600_000 - LIFETIME_MS : undefined);
    const cluster = await aTroubledCluster(1, 1, { mint: await createMint(1, { madeAt }) });
    await cluster.stopIn(stage, `cluster rotate --only ${only}`);
    await cluster.sleep(3_700_000);
    const { next } = JSON.parse((await cluster.ichor('cluster status -o json')).stdout);
    expect(next.args.join(' ')).toBe('cluster rotate --only kubernetes');
    exited(await cluster.ichor('operation abort --yes'), 'refused');

    expect(await cluster.finish(next.args.join(' '))).toContain('To finish it');

    await cluster.finish('cluster rotate');
    await cluster.expectRotated(['cp1', 'w1']);
    await cluster.ok('cluster status --check');
  });
});

it('ichor cluster rotate reports that Ichor cannot replace an expired Talos CA', async () => {
  const { ichor } = await anExpiredCluster(['talos'], 1);

  const run = await ichor('cluster rotate --only talos --yes');

  exited(run, 'directory');
  expect(run.stderr).toMatch(/the Talos CA expired at .*Ichor cannot replace it/);
});
