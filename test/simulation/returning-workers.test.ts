import { describe, expect, it } from 'vitest';
import { powerOff, powerOn, setCutOff, storeConfiguration } from '../../internal/simulator/index.ts';
import { exited } from './sample/cli-cluster.ts';
import { aTroubledCluster } from './sample/troubled-cluster.ts';

const WITHOUT = '--exclude-node w1 --restart-policy never';

async function withWorkerOff() {
  const cluster = await aTroubledCluster(1, 2);
  const w1 = cluster.world.find('w1');
  powerOff(cluster.world, w1, undefined);
  async function boot() {
    powerOn(cluster.world, w1);
    await cluster.sleep(60_000);
  }
  return { ...cluster, w1, boot };
}

describe('a worker that comes back online after being excluded from a rotation', () => {
  it('is repaired as advised after missing two rotations of the Kubernetes CA', async () => {
    const cluster = await withWorkerOff();
    await cluster.finish(`cluster rotate-ca --ca kubernetes ${WITHOUT}`);
    expect(await cluster.finish(`cluster rotate-ca --ca kubernetes ${WITHOUT}`)).toContain('run ichor config apply');
    await cluster.boot();

    await cluster.ok('config apply --yes');

    await cluster.expectRotated(['cp1', 'w1', 'w2']);
  });

  it.each([
    [0, 'kubernetes,bootstrap-token'],
    [2, 'kubernetes'],
  ])(
    'is repaired as advised if it went offline after %i config applies of a leak response',
    async (applies, targets) => {
      const cluster = await aTroubledCluster(1, 2);
      const { world, ok, sleep } = cluster;
      const command = `cluster rotate --only ${targets} --compromised`;
      const configs = new Set();
      const isDue = () => configs.add(world.find('w1').config).size > applies;
      await cluster.until(`${command} --yes --follow --settle 1s`, isDue);
      setCutOff(world, world.find('w1'), true);
      expect(await cluster.finish(`${command} --exclude-node w1`)).toContain(
        'run ichor config apply --approve-node w1',
      );
      setCutOff(world, world.find('w1'), false);
      await sleep(60_000);
      expect(await ok('cluster status')).toMatch(/w1 .*NotReady/);

      await ok('config apply --approve-node w1 --yes');

      await cluster.expectRotated(['cp1', 'w1', 'w2']);
    },
  );

  it('is repaired with the archived CA after missing two Talos CA rotations without a reboot', async () => {
    const cluster = await aTroubledCluster(1, 2);
    const w1 = cluster.world.find('w1');
    setCutOff(cluster.world, w1, true);
    await cluster.finish(`cluster rotate-ca --ca talos ${WITHOUT}`);
    await cluster.finish(`cluster rotate-ca --ca talos ${WITHOUT}`);
    setCutOff(cluster.world, w1, false);
    await cluster.sleep(60_000);

    expect((await cluster.ichor('config apply --yes')).stderr).toContain('--trust-retired-ca');
    await cluster.ok('config apply --yes --trust-retired-ca');

    await cluster.expectRotated(['cp1', 'w1', 'w2']);
  });

  it('must be reset, as Ichor advises, if it missed the replacement of a leaked Talos CA', async () => {
    const cluster = await withWorkerOff();

    const printed = await cluster.finish('cluster rotate --only talos --compromised --exclude-node w1');

    expect(printed).toContain('To bring such a node back: reset it at its console');
  });

  it('must be reset, as Ichor advises, if an earlier rotation replaced its Talos token', async () => {
    const cluster = await withWorkerOff();
    await cluster.finish(`cluster rotate --only talos-token ${WITHOUT}`);
    await cluster.finish(`cluster rotate --only bootstrap-token ${WITHOUT}`);

    expect(await cluster.ok('cluster status')).toMatch(/w1 was left out.*reset it at its console/);
  });

  it('must be reset, as Ichor advises, if an aborted rotation left the new Talos token in place', async () => {
    const cluster = await withWorkerOff();
    const { world, w1, ichor, ok } = cluster;
    exited(await ichor(`cluster rotate --only talos,talos-token ${WITHOUT} --yes --settle 1s`), 'handoff');

    expect(await ok('operation abort --yes')).toMatch(/w1 was left out.*reset it at its console/);
    await cluster.boot();
    const refusal = await ichor('config apply --yes');

    exited(refusal, 'refused');
    expect(refusal.stderr).toMatch(/--exclude-node w1.*no command can repair it/s);
    await ok('config apply --yes --exclude-node w1');

    const cp1 = world.find('cp1');
    const [current, old] = [cp1, w1].map(({ join }) => join.secrets.talosToken.expose());
    storeConfiguration(world, cp1, cp1.config.replace(current, old), { staged: false });
    // The node loads the config at the end of the first sleep.
    for (const ms of [5_000, 30_000]) await cluster.sleep(ms);
    await ok('config apply --yes');

    await cluster.expectRotated(['cp1', 'w1', 'w2']);
  });
});

it('a worker without a Node object can be excluded from a rotation', async () => {
  const cluster = await aTroubledCluster(1, 1, { standalone: ['w1'] });
  const command = 'cluster rotate --only talos-token';

  expect((await cluster.ichor(`${command} --yes`)).stderr).toContain('without a Node: w1');
  expect(await cluster.finish(`${command} ${WITHOUT}`)).toContain('w1 was left out');
});
