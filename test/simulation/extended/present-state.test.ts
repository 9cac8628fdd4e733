import { describe, expect, it } from 'vitest';
import { outageOf } from '../../../api/v1alpha1/index.ts';
import { readFinishedAbort } from '../../../internal/operations/finished-abort.ts';
import { stopEtcd } from '../../../internal/simulator/index.ts';
import { leave } from '../../../internal/simulator/topology.ts';
import { powerOff, powerOn } from '../../../internal/simulator/transitions.ts';
import { CLUSTER } from '../journeys/controller/management.ts';
import { exited } from '../sample/cli-cluster.ts';
import { aManagedCluster } from '../sample/managed-cluster.ts';
import { aTroubledCluster } from '../sample/troubled-cluster.ts';

const POWER_ON = /^Power on cp2.* gone for good, remove its etcd member .* ichor operation retire-node .*--node cp2/;

describe('a control plane that is powered off', () => {
  it.each(['runs', 'waits for approval', 'aborts'])(
    'is the next step while a rotation %s, and can be retired as advised',
    async (doing) => {
      const { world, management, operations, until, ichor, call } = await aManagedCluster(0, 3);
      const status = async () => (await operations.get('keys'))?.status;
      const keyRotation = { targets: ['etcd-encryption'], awaitApproval: true };
      await operations.create('keys', {
        spec: { clusterRef: { name: CLUSTER.name }, type: 'key-rotation', keyRotation },
      });
      while (!(await status())?.keyRotation?.applied.length) await management.wait(2_000);
      if (doing !== 'runs') await until('keys', 'WaitingApproval');
      powerOff(world, world.find('cp2'), undefined);
      if (doing === 'aborts') await operations.delete('keys');
      await management.wait(45_000);
      await call('getCluster', {});
      await management.wait(45_000);

      expect((await status()).phase).not.toBe('Paused');
      expect(JSON.parse((await ichor('cluster status -o json')).stdout).next.description).toMatch(POWER_ON);
      expect((await call('getOperation', { name: 'keys' })).operation.remedies[0].description).toMatch(POWER_ON);

      exited(await ichor('operation retire-node --node cp2 --yes'));
      await management.wait(60_000);
      expect(world.planes().flatMap(({ node }) => node ?? [])).toHaveLength(2);
    },
  );

  it('is advised to leave etcd too if no operation runs', async () => {
    const { world, ichor, sleep } = await aTroubledCluster(3, 0);
    powerOff(world, world.find('cp2'), undefined);
    await sleep(60_000);

    expect(JSON.parse((await ichor('cluster status -o json')).stdout).next.description).toMatch(/etcd remove-member/);
  });
});

describe("the controller's reading of an idle cluster", () => {
  it('stays recent while its page is open, and not for a list of the whole fleet', async () => {
    const { world, management } = await aManagedCluster(1);
    const { fleet, wait } = management;
    await wait(5_000);
    const cluster = await fleet.open({ namespace: CLUSTER.namespace, cluster: CLUSTER.name });
    const { checkedAt } = await cluster.overview();
    async function watch(read: () => Promise<unknown>, seconds: number): Promise<void> {
      for (let second = 0; second < seconds; second += 1) await Promise.all([read(), wait(1_000)]);
    }

    await watch(() => fleet.list(''), 45);
    expect((await cluster.overview()).checkedAt).toBe(checkedAt);

    await watch(cluster.nodes, 2);
    powerOff(world, world.find('w1'), undefined);
    await watch(cluster.nodes, 30);
    expect((await cluster.nodes()).map(({ unreachable }) => unreachable)).toEqual([false, true]);
  });

  it('is repeated before a policy starts', async () => {
    const { world, management, policy } = await aManagedCluster(1);
    const { api, wait } = management;
    await wait(5_000);
    powerOff(world, world.find('w1'), undefined);
    await policy({ talosToken: { interval: '30s' } });
    await wait(100_000);

    expect(api.all('talosoperations')).toEqual([]);
    expect(api.all('rotationpolicies')[0].status.clusters[0].reason).toBe('ClusterNotReady');

    powerOn(world, world.find('w1'));
    await wait(120_000);
    expect(api.all('talosoperations')).not.toEqual([]);
  });
});

describe('two of three control planes that are powered off', () => {
  it.each([false, true])('are named under the loss of quorum (during a rotation: %s)', async (isRotating) => {
    const { world, ichor, stopIn, sleep } = await aTroubledCluster(3, 1);
    if (isRotating) await stopIn('AwaitingCredentials', 'cluster rotate --only talos');
    for (const name of ['cp2', 'cp3']) powerOff(world, world.find(name), undefined);
    await sleep(90_000);

    const { stdout } = await ichor('cluster status');

    expect(stdout).toMatch(/etcd has lost quorum\n.*cp2 is unreachable\n.*cp3 is unreachable\n.*etcd on cp1 /);
  });
});

describe('a cluster whose operation was aborted', () => {
  it('keeps its leak on the page and in the status while no control plane answers', async () => {
    const { world, management, operations, rotate, until, ichor, call } = await aManagedCluster();
    await rotate('leak', { targets: ['talos'], compromised: true });
    await until('leak', 'AwaitingCredentials');
    await operations.delete('leak');
    await management.wait(120_000);
    powerOff(world, world.find('cp1'), undefined);
    await call('getCluster', {});
    await management.wait(60_000);

    const { findings } = (await call('getCluster', {})).cluster;
    expect([findings[0].kind, outageOf(findings)]).toEqual(['Exposed', 'NoControlPlane']);
    expect((await ichor('cluster status')).stdout).toMatch(/EXPOSED: the leaked talos.*\n.*no control plane answers/);
  });

  it('gets the advice for a lost quorum, and none to power a node on', async () => {
    const { world, ichor, stopIn, until, sleep } = await aTroubledCluster(3, 0);
    await stopIn('AwaitingCredentials', 'cluster rotate --only talos');
    for (const name of ['cp2', 'cp3']) stopEtcd(world, world.find(name));
    await sleep(60_000);
    const end = world.clock.now() + 90_000;
    await until('operation abort --yes', () => world.clock.now() > end);

    for (const command of ['cluster status', 'operation explain']) {
      const { stdout } = await ichor(command);
      expect(stdout).toMatch(/talosctl -n 10.5.0.1,10.5.0.2,10.5.0.3 service etcd/);
      expect(stdout).not.toMatch(/power on/i);
    }
  });
});

describe("an old operation's page", () => {
  it('lists the nodes that it rotated, although one has left since', async () => {
    const { world, management, rotate, until, call } = await aManagedCluster(1);
    await rotate('token', { targets: ['bootstrap-token'] });
    await until('token', 'Completed');
    leave(world, world.find('w1'), 'reset', 1_000);
    await management.wait(200_000);

    expect((await call('getCluster', {})).nodes.map(({ name }) => name)).toEqual(['cp1']);
    const { operation } = await call('getOperation', { name: 'token' });
    expect(operation.nodes.map(({ name, cells }) => `${name} ${cells[0]}`)).toEqual(['cp1 done', 'w1 done']);
  });

  it('says that it was aborted, although the controller had not taken it yet', async () => {
    const { management, operations, call } = await aManagedCluster();
    const { operation } = await call('createOperation', { targets: ['talos'] });
    await call('deleteOperation', { name: operation.name });

    expect(await operations.list()).toEqual([]);
    expect(await readFinishedAbort(management.store, operation.name)).toMatchObject({
      message: 'admin aborted the operation before it had changed anything',
      discarded: [],
      steps: [],
    });
  });

  it('warns of a leak only if it was known to that operation', async () => {
    const { management, operations, rotate, until } = await aManagedCluster();
    for (const [name, compromised] of [
      ['ordinary', false],
      ['response', true],
      ['second-response', true],
    ] as const) {
      await rotate(name, { targets: ['talos'], compromised });
      await until(name, 'AwaitingCredentials');
      await operations.delete(name);
      await until(name, undefined);
    }
    const leaked = async (name: string) => (await readFinishedAbort(management.store, name)).leaked;

    expect(await leaked('ordinary')).toEqual([]);
    expect(await leaked('response')).toContain('talos');
    expect(await leaked('second-response')).toContain('talos');
  });
});
