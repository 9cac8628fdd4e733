import { describe, expect, it } from 'vitest';
import { Refusal } from '../../../internal/simulator/talos-answers.ts';
import { DEFAULT_CA, KEY, PROMETHEUS, READS_ONCE } from '../applications/builders.ts';
import { aDesk } from '../applications/desk.ts';
import { giveUp } from '../applications/hands.ts';
import { podsToGiveUp } from '../applications/printed.ts';
import { restartThroughTalos } from '../applications/world/containers.ts';
import { POD_CONTAINERS } from '../ports/pod-containers.ts';

const holding = (holds: string, more = {}) => ({
  ...{ kind: 'Deployment', containers: [[READS_ONCE]], hasRole: true, emptyDirs: [{ name: 'data', holds }] },
  ...more,
});

function refuseStops({ site: { world } }): () => void {
  const pods = POD_CONTAINERS.get(world);
  function stop(): never {
    throw new Refusal('permission', 'not authorized');
  }
  POD_CONTAINERS.set(world, { ...pods, stop });
  return () => POD_CONTAINERS.set(world, pods);
}

describe('a restart', () => {
  it.each([DEFAULT_CA, KEY])('keeps a pod with files of its own, and replaces the others (%s)', async (flags) => {
    const kept = [holding('file'), holding('unlistable'), holding('unreadable')];
    const replaced = [
      holding('placeholders'),
      holding('init-file', { initSeconds: 2 }),
      holding('file', { replicas: 2 }),
    ];
    const desk = await aDesk('1+0', [...kept, ...replaced]);

    const { code, text } = await desk.rotate(flags);

    expect([code, desk.fates(), desk.cutOff()], text).toEqual([0, [[1], [1], [1], ...Array(4).fill('replaced')], []]);
  });

  it('keeps a file that was written after the stage began', async () => {
    const slow = { containers: [[READS_ONCE]], hasRole: true, kind: 'DaemonSet', startSeconds: 100 };
    const desk = await aDesk('1+0', [slow, holding('nothing', { strategy: 'Recreate' })]);
    desk.site.onStop = () => Object.assign(desk.apps[1].spec.emptyDirs[0], { holds: 'file' });

    const { code, text } = await desk.rotate(DEFAULT_CA);

    expect([code, desk.fates()], text).toEqual([0, ['replaced', [1]]]);
  });

  it("does not wait for the kubelet's next sync, and keeps even data that was given up", async () => {
    const desk = await aDesk('1+0', [holding('file', { mountsRootCa: true })]);
    const [pod] = desk.apps[0].pods;
    giveUp(desk.site, [pod]);
    const { ca } = pod.run.files;
    let publishedAt = Infinity;
    desk.hooks.onStage = () => {
      if (desk.story.at(-1).includes('writing both')) publishedAt = Math.min(publishedAt, desk.site.world.clock.now());
      // As on a node whose kubelet does not restart, and has just synced.
      if (!pod.annotations['ichor.maesh.dev/refreshed-at'])
        Object.assign(pod.run.files, { ca, syncedAt: desk.site.world.clock.now() });
    };

    const { code, text } = await desk.rotate(DEFAULT_CA);

    expect([code, desk.fates(), desk.cutOff()], text).toEqual([0, [[1]], []]);
    expect(desk.story.join('\n')).toContain('update ca.crt');
    expect(pod.stops[0].at - publishedAt).toBeLessThan(75_000);
  });

  it('keeps a pod that needs no restart, although its stale replica holds nothing', async () => {
    const desk = await aDesk('1+0', [holding('file', { kind: 'StatefulSet', replicas: 2 })]);
    const { world } = desk.site;
    const [first, second] = desk.apps[0].pods;
    const pods = POD_CONTAINERS.get(world);
    const volumes = (machine) => (uid) => ({
      ...pods.volumes(machine)(uid),
      ...(uid === second.uid && { emptyDir: (name) => ({ name, holds: 'nothing' }) }),
    });
    POD_CONTAINERS.set(world, { ...pods, volumes });
    desk.terminal.plan({ call: 'Restart container cp1', nth: 1, outcome: 'crash-after' });
    await desk.rotate(DEFAULT_CA);
    await desk.pass(60);
    expect([first.stops.length, second.stops.length]).toEqual([1, 0]);

    const { code, text } = await desk.rotate(DEFAULT_CA);

    expect([code, desk.fates(), desk.cutOff()], text).toEqual([0, [[1], [1]], []]);
  });

  it('waits for minReadySeconds between two pods', async () => {
    const desk = await aDesk('1+0', [{ ...PROMETHEUS, replicas: 2, minReadySeconds: 200 }]);

    const { code, text } = await desk.rotate(DEFAULT_CA);

    const [first, second] = desk.apps[0].pods.map(({ stops }) => stops[0].at);
    expect(code, text).toBe(0);
    expect(Math.abs(second - first)).toBeGreaterThan(200_000);
  });

  it('becomes a rollout if Talos refuses, once the owner has run the offered command', async () => {
    const desk = await aDesk('1+0', [holding('file')]);
    refuseStops(desk);
    await desk.rotate(DEFAULT_CA);
    const { reason, remedies } = await desk.status();
    expect([reason, desk.fates()]).toEqual(['AwaitingWorkloadRestarts', [[0]]]);

    giveUp(desk.site, podsToGiveUp(desk.site, remedies[0].description));
    const { code, text } = await desk.rotate(DEFAULT_CA);

    expect([code, desk.fates(), desk.cutOff()], text).toEqual([0, ['replaced'], []]);
  });

  it('offers that command in the wait for old tokens too', async () => {
    const desk = await aDesk('1+0', [holding('file')]);
    refuseStops(desk);
    desk.hooks.onStage = () => {
      const pods = podsToGiveUp(desk.site, desk.story.at(-1));
      if (pods.length > 0) giveUp(desk.site, pods);
    };

    const { code, text } = await desk.rotate(KEY);

    expect([code, desk.fates(), desk.cutOff()], text).toEqual([0, ['replaced'], []]);
  });

  it("gives the owner a command that stops each running container, even one's second run", async () => {
    const desk = await aDesk('1+0', [{ ...PROMETHEUS, replicas: 2, strategy: 'OnDelete' }]);
    const [{ site }, cp1] = [desk, desk.site.world.find('cp1')];
    restartThroughTalos(site, cp1, 'apps/alder-0:c0', 'owner');
    await desk.pass(600);
    await desk.rotate(DEFAULT_CA);
    const { description } = (await desk.status()).remedies[0];

    await desk.pass(240);
    for (const [, address, id] of description.matchAll(/talosctl -n (\S+) restart -k (\S+)/g)) {
      expect(address).toMatch(RegExp(`^(cp1|${cp1.address})$`));
      restartThroughTalos(site, cp1, id, 'owner');
    }
    await desk.pass(120);
    const { code, text } = await desk.rotate(DEFAULT_CA);

    expect([code, desk.fates(), desk.cutOff()], text).toEqual([
      0,
      [
        [2, 1, 1],
        [1, 1, 1],
      ],
      [],
    ]);
  });

  it('is the only reason to list files: the status and the outcomes list none', async () => {
    const desk = await aDesk('1+0', [holding('nothing', { kind: 'StatefulSet', strategy: 'OnDelete' })]);
    const { listings } = desk.site.world;
    await desk.rotate(DEFAULT_CA);
    expect(listings.splice(0)).not.toEqual([]);

    await desk.ichor('cluster status');
    expect(listings).toEqual([]);
    await desk.rotate(`${DEFAULT_CA} --skip-workload apps/alder`);
    listings.length = 0;
    await desk.check();
    expect(listings).toEqual([]);
  });
});
