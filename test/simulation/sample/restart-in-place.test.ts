import { describe, expect, it } from 'vitest';
import { Refusal } from '../../../internal/simulator/talos-answers.ts';
import { BOTH, DEFAULT_CA, KEY, PROMETHEUS } from '../applications/builders.ts';
import { aDesk, aManagedSite } from '../applications/desk.ts';
import { restartContainers } from '../applications/hands.ts';
import { POD_CONTAINERS } from '../ports/pod-containers.ts';

const ONCE = [1, 1, 1];

describe('a pod with a database in an emptyDir', () => {
  it.each([
    ['the CA', DEFAULT_CA, ONCE],
    ['the token key', KEY, ONCE],
    ['both', BOTH, [2, 2, 2]],
  ])('stays for %s, while its containers and its native sidecar restart', async (_what, flags, stops) => {
    const desk = await aDesk('1+0', [PROMETHEUS, { containers: PROMETHEUS.containers, emptyDir: 'cache' }]);
    const beganAt = desk.site.world.clock.now();

    const { code, text } = await desk.rotate(flags);

    expect([code, desk.fates(), desk.cutOff()], text).toEqual([0, [stops, 'replaced'], []]);
    expect(text).toMatch(/only their containers restart: apps\/\S*alder\./);
    expect(desk.site.world.clock.now() - beganAt, "no hour's wait").toBeLessThan(30 * 60_000);
    await desk.pass(200);
    expect((await desk.check()).code).toBe(0);
  });

  it('restarts only when the one before it is ready, also across workloads', async () => {
    const replicated = { ...PROMETHEUS, replicas: 3, startSeconds: 40, budget: { maxUnavailable: 1 } };
    const desk = await aDesk('1+0', [replicated, { ...PROMETHEUS, kind: 'Deployment' }, PROMETHEUS]);

    const { code, text } = await desk.rotate(DEFAULT_CA);

    expect([code, desk.fates(), desk.cutOff()], text).toEqual([0, Array(5).fill(ONCE), []]);
    expect(desk.mostDown(desk.apps[0]), 'of the replicas').toBe(1);
    expect(desk.mostDown(...desk.apps.slice(1)), 'of the single pods').toBe(1);
  });

  it('is left to its owner if Talos refuses, and is never rolled out', async () => {
    const desk = await aDesk('1+0', [PROMETHEUS]);
    const { world } = desk.site;
    function stop(): never {
      throw new Refusal('permission', 'not authorized');
    }
    POD_CONTAINERS.set(world, { ...POD_CONTAINERS.get(world), stop });

    await desk.rotate(DEFAULT_CA);
    const { reason, remedies } = await desk.status();

    expect([reason, desk.fates()], desk.story.join('\n')).toEqual(['AwaitingWorkloadRestarts', [[0, 0, 0]]]);
    expect(remedies[0].description).toMatch(/talosctl -n \S+ restart -k apps\/alder-0:c0:\w{12}/);
    await restartContainers(desk.site, desk.apps[0], remedies[0].description);
    const { code, text } = await desk.rotate(DEFAULT_CA);
    expect([code, desk.fates(), desk.cutOff(), desk.apps[0].revisions.length], text).toEqual([0, [ONCE], [], 1]);
  });

  it('stays under the controller too', async () => {
    const site = await aManagedSite('1+0', [PROMETHEUS]);
    await site.create({ rotation: { targets: ['kubernetes', 'service-account'] } });

    await site.until(() => site.apps[0].pods[0].stops.length > 0);
    await site.restart();
    const { stage, message } = await site.until((status) => status.stage === 'Done');

    expect([stage, site.fates(), site.cutOff()], message).toEqual(['Done', [[2, 2, 2]], []]);
  });
});
