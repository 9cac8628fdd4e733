import { describe, expect, it } from 'vitest';
import { storeConfiguration } from '../../../internal/simulator/index.ts';
import { PROMETHEUS } from '../applications/builders.ts';
import { aDesk, aManagedSite } from '../applications/desk.ts';
import { giveUp } from '../applications/hands.ts';
import { podsToGiveUp } from '../applications/printed.ts';
import { aCaCluster } from './ca-cluster.ts';
import { exited } from './cli-cluster.ts';

const ETCD = '--only etcd';
const ACCESS = '---\napiVersion: v1alpha1\nkind: KubeTalosAPIAccessConfig\nallowedRoles: [os:reader]\n';
const GUESTS = [
  '---\napiVersion: v1alpha1\nkind: VirtualMachineConfig\nname: router\npowerState: running\n',
  '---\napiVersion: v1alpha1\nkind: UserVolumeConfig\nname: ram\nvolumeType: tmpfs\n',
].join('');

/** Puts a site on Talos 1.15, and counts the reboots of its control planes. */
function upgraded<T extends { site }>(view: T) {
  const { world } = view.site;
  for (const machine of world.machines()) machine.version = '1.15.0';
  return { ...view, world, reboots: () => world.planes().map(({ boot }) => boot - 1) };
}

const withData = async (size = '1+0') => upgraded(await aDesk(size, [{ ...PROMETHEUS, placement: 'pinned' }]));

describe('a rotation of the etcd CA on Talos 1.15', () => {
  it.each(['1+0', '3+1'])('keeps the data on %s, and its plan has one line about reboots', async (size) => {
    const desk = await withData(size);
    desk.world.find('cp1').hardware.stagedVersion = '1.15.1';

    const plan = await desk.ichor(`cluster rotate ${ETCD} --dry-run --verbose`);
    const { code, text } = await desk.rotate(ETCD);

    expect([plan.code, code], plan.text + text).toEqual([0, 0]);
    expect(plan.text).toMatch(/No reboot is planned\.[\s\S]*If Ichor cannot verify a restart, it reboots/);
    expect(plan.text).not.toMatch(/drain|cordon [^ ]|alder|while (its node|the only control plane) reboots/i);
    expect([Math.max(...desk.reboots()), desk.fates().includes('replaced')]).toEqual([0, false]);
  });

  it.each([
    ['port 2379 is closed', (world) => world.closedPorts.push(2379), 'cannot reach their etcd'],
    [
      'pods have Talos API access',
      (world) => storeConfiguration(world, world.find('cp1'), world.find('cp1').config + ACCESS, { staged: false }),
      'pods have Talos API access',
    ],
  ])('asks once, before the start, if %s', async (_what, arrange, why) => {
    const desk = await withData();
    arrange(desk.world);

    const refused = await desk.rotate(ETCD);
    expect([refused.code, desk.reboots()], refused.text).toEqual([4, [0]]);
    giveUp(desk.site, podsToGiveUp(desk.site, refused.text));
    const { code, text } = await desk.rotate(ETCD);

    expect([code, desk.reboots()], text).toEqual([0, [2]]);
    expect(text.replaceAll(/\s+/g, ' ')).toMatch(new RegExp(`2 to 3 reboots.*${why}`));
    expect(text).not.toContain('will reboot unless');
  });

  it('spares the nodes with Talos API access if the Talos CA changes too', async () => {
    const desk = await withData();
    const node = desk.world.find('cp1');
    storeConfiguration(desk.world, node, node.config + ACCESS, { staged: false });

    const { code, text } = await desk.rotate('--only etcd,talos');

    expect([code, desk.reboots()], text).toEqual([0, [0]]);
  });

  it.each([
    ['gives the data up', (desk, text) => giveUp(desk.site, podsToGiveUp(desk.site, text)), 1],
    ['opens the port', (desk) => desk.world.closedPorts.splice(0), 0],
  ])('holds a reboot that was not planned until the owner %s', async (_what, answer, reboots) => {
    const desk = await withData('1+1');
    desk.hooks.onStage = (stage) => {
      if (stage === 'Dropping') desk.world.closedPorts.push(2379);
    };

    const held = await desk.rotate(ETCD);
    desk.hooks.onStage = () => undefined;

    expect(await desk.status(), held.text).toMatchObject({ stage: 'Dropping', reason: 'RebootErasesData' });
    expect([desk.reboots(), desk.fates().includes('replaced')]).toEqual([[0], false]);
    answer(desk, held.text);
    const { code, text } = await desk.rotate(ETCD);
    expect([code, desk.reboots()], text).toEqual([0, [reboots]]);
  });

  it('does not hold that reboot after a leak, and its plan says so', async () => {
    const desk = await withData();
    desk.hooks.onStage = (stage) => {
      if (stage === 'Dropping') desk.world.closedPorts.push(2379);
    };

    const { code, text } = await desk.rotate(`${ETCD} --compromised`);

    expect([code, desk.reboots()], text).toEqual([0, [1]]);
    expect(text.replaceAll(/\s+/g, ' ')).toContain('it reboots that node, which erases its emptyDirs');
  });

  it('names the guests that a reboot stops', async () => {
    const desk = upgraded(await aDesk('1+0', []));
    const node = desk.world.find('cp1');
    storeConfiguration(desk.world, node, node.config + GUESTS, { staged: false });

    const spared = await desk.ichor(`cluster rotate ${ETCD} --dry-run`);
    const { code, text } = await desk.rotate(`${ETCD} --reboots always`);

    expect(spared.text).not.toContain('router');
    expect(code, text).toBe(0);
    expect(text).toMatch(/virtual machines of Talos: router on cp1[\s\S]*tmpfs volumes: ram on cp1/);
  });

  it('holds it as a TalosOperation too, also when the owner changes to Always', async () => {
    const managed = upgraded(await aManagedSite('1+1', [{ ...PROMETHEUS, placement: 'pinned' }]));
    await managed.create({ rotation: { targets: ['etcd'] } });
    await managed.until(({ stage }) => stage === 'Accepting');
    await managed.operations.patch('rotation', { spec: { reboots: 'Always' } });

    const held = await managed.until(({ reason, stage }) => reason === 'RebootErasesData' || stage === 'Done');

    expect([held.reason, managed.reboots()], held.message).toEqual(['RebootErasesData', [0]]);
  });
});

describe('the etcd CA of an aborted rotation on Talos 1.15', () => {
  it.each([
    ['after the abort', false],
    ['in a repair, if a config brings it back', true],
  ])('is unloaded without a reboot %s', async (_when, isBack) => {
    const cluster = await aCaCluster(3, { talosVersion: '1.15.0', shape: 'typed-etcd' });
    const { world } = cluster;
    exited(await cluster.run('cluster rotate --only etcd,talos --yes'), 'handoff');
    const { config } = world.find('cp2');
    exited(await cluster.run('operation abort --yes'));
    if (isBack) {
      storeConfiguration(world, world.find('cp2'), config, { staged: false });
      await cluster.sleep(90_000);
      expect(world.find('cp2').plane.etcd.pool).toHaveLength(2);
    }

    exited(await cluster.run('config apply --yes'));

    exited(await cluster.run('cluster status --check --expiry-days 0'));
    expect(world.planes().map(({ boot, plane }) => [boot, plane.etcd.pool.length])).toEqual(Array(3).fill([1, 1]));
  });
});
