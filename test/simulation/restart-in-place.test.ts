import { describe, expect, it } from 'vitest';
import { BOTH, DEFAULT_CA, KEY, PROMETHEUS } from './applications/builders.ts';
import { aDesk, aManagedSite } from './applications/desk.ts';
import { cutPower, restorePower } from './applications/world/nodes.ts';

const PAIR = { ...PROMETHEUS, replicas: 2 };
const [ONCE, NEVER] = [
  [1, 1, 1],
  [0, 0, 0],
];

describe.each([DEFAULT_CA, KEY])('a restart in place with %s', (flags) => {
  // The first pod's mark and stops, and what follows them. A late call lands after the next process has begun.
  it.each(['crash-before', 'crash-after', 'crash-late'] as const)(
    'stops no container twice after a %s at each step',
    async (outcome) => {
      const desk = await aDesk('1+0', [{ ...PROMETHEUS, replicas: 4 }]);
      const stop = 'Restart container cp1';
      const count = (call: string): number => desk.terminal.calls.filter((each) => each === call).length;
      const mark = `PATCH /api/v1/namespaces/apps/pods/${desk.apps[0].pods[0].name}`;
      const codes = [];

      desk.terminal.plan({ call: mark, nth: 1, outcome });
      codes.push((await desk.rotate(flags)).code);
      for (const step of [1, 2, 3]) {
        desk.terminal.plan({ call: stop, nth: count(stop) + step, outcome });
        codes.push((await desk.rotate(flags)).code);
      }
      codes.push((await desk.rotate(flags)).code);

      expect(codes, desk.terminal.calls.join('\n')).toEqual([undefined, undefined, undefined, undefined, 0]);
      expect([desk.fates(), desk.cutOff(), desk.mostDown(desk.apps[0])], desk.story.join('\n')).toEqual([
        [ONCE, ONCE, ONCE, ONCE],
        [],
        1,
      ]);
    },
  );

  it('stops no container twice if the controller is killed at each step', async () => {
    const site = await aManagedSite('1+0', [{ ...PROMETHEUS, replicas: 4 }]);
    const stop = 'Restart container cp1';
    const mark = `PATCH /api/v1/namespaces/apps/pods/${site.apps[0].pods[0].name}`;
    const stops = (): number => site.faults.calls.filter((each) => each === stop).length;
    await site.create({ rotation: { targets: [flags.split(' ')[1]] } });

    for (const [step, outcome] of (['crash-after', 'crash-before', 'crash-after', 'crash-late'] as const).entries()) {
      site.plan(step === 0 ? { call: mark, nth: 1, outcome } : { call: stop, nth: stops() + step, outcome });
      await site.until(() => site.faults.fired.length > step);
      await site.restart();
    }
    const { stage, message } = await site.until((status) => status.stage === 'Done');

    expect([stage, site.faults.fired.length], message).toEqual(['Done', 4]);
    expect([site.fates(), site.cutOff(), site.mostDown(site.apps[0])]).toEqual([Array(4).fill(ONCE), [], 1]);
  });

  it.each(['--restart-policy rolling', '--compromised', '--compromised --restart-policy needed'])(
    'gives way to a new pod with %s, and the plan says so',
    async (more) => {
      const desk = await aDesk('1+0', [PROMETHEUS]);

      const { code, text } = await desk.rotate(`${flags} ${more}`);

      expect([code, desk.fates()], text).toEqual([0, ['replaced']]);
      expect(text).toMatch(/erases the data of these workloads: apps\/\S*alder \(the emptyDir db\)/);
      expect(desk.apps[0].pods.flatMap(({ stops }) => stops)).toEqual([]);
    },
  );

  it('does not happen to a skipped workload', async () => {
    const desk = await aDesk('1+0', [PROMETHEUS]);

    const { code, text } = await desk.rotate(`${flags} --skip-workload apps/alder`);

    expect([code, desk.fates()], text).toEqual([0, [NEVER]]);
  });
});

describe('a restart in place', () => {
  it('waits while a budget allows no disruption', async () => {
    const desk = await aDesk('1+0', [{ ...PAIR, budget: { minAvailable: 2 } }]);

    await desk.rotate(DEFAULT_CA);

    expect(desk.fates()).toEqual([NEVER, NEVER]);
    expect((await desk.status()).message).toContain('alder');
    desk.apps[0].budget = { minAvailable: 1 };
    const { code, text } = await desk.rotate(DEFAULT_CA);
    expect([code, desk.fates(), desk.cutOff(), desk.mostDown(desk.apps[0])], text).toEqual([0, [ONCE, ONCE], [], 1]);
  });

  it('stops no second pod if the first does not become ready again', async () => {
    const desk = await aDesk('1+0', [PAIR]);
    desk.site.onStop = (pod) => Object.assign(pod, { isBroken: true });

    await desk.rotate(DEFAULT_CA);
    const { reason, message } = await desk.status();

    expect([reason, desk.fates().toSorted()], message).toEqual(['RestartingWorkloads', [NEVER, ONCE]]);
    expect(message).toContain('alder');
  });

  it.each([
    [2, BOTH, [2, 2, 2]],
    [3, DEFAULT_CA, ONCE],
  ])('takes the standbys first, and then the leader (%i pods, %s)', async (replicas, flags, stops) => {
    const desk = await aDesk('1+0', [{ ...PROMETHEUS, kind: 'Deployment', replicas, readiness: 'leader' }]);
    const { leader, pods } = desk.apps[0];

    const { code } = await desk.rotate(flags);

    expect([code, desk.fates(), desk.cutOff()], desk.story.join('\n')).toEqual([0, Array(replicas).fill(stops), []]);
    expect(pods.toSorted((a, b) => a.stops[0].at - b.stops[0].at).at(-1).name).toBe(leader.name);
  });

  it('leaves the leader alone if its standby crashes after the restart', async () => {
    const desk = await aDesk('1+0', [{ ...PAIR, readiness: 'leader' }]);
    const { leader, spec } = desk.apps[0];
    Object.assign(spec, { past: 'crash-loop' });
    desk.site.onStop = (pod) => Object.assign(pod, { isBroken: true });

    await desk.rotate(DEFAULT_CA);

    expect([(await desk.status()).reason, leader.stops], desk.story.join('\n')).toEqual(['RestartingWorkloads', []]);
  });

  // A known limit: without a readiness probe, a pod is ready until its first crash.
  it.each([
    ['StatefulSet', undefined],
    ['Deployment', undefined],
    ['Deployment', 'leader'],
  ])('stops the second pod before the first crashes, if it has no probe (%s, %s)', async (kind, readiness) => {
    const desk = await aDesk('1+0', [{ ...PAIR, kind, readiness }]);
    Object.assign(desk.apps[0].spec, { past: 'crash-loop' });
    desk.site.onStop = (pod) => Object.assign(pod, { isBroken: true });

    const { code, text } = await desk.rotate(DEFAULT_CA);
    const check = await desk.check();

    expect([code, desk.fates(), check.code], text).toEqual([0, [ONCE, ONCE], 12]);
    expect(check.rows.find(({ owner }) => owner === `apps/${kind}/alder`).reason).toContain('CrashLoopBackOff');
  });

  it('leaves the other replica alone while a node is off, and continues when it is back', async () => {
    const desk = await aDesk('1+1', [{ ...PAIR, placement: 'apart' }]);
    const { site } = desk;
    desk.hooks.onStage = () => {
      if (!desk.story.at(-1).includes('restarting kube-system/Deployment/coredns')) return;
      desk.hooks.onStage = () => undefined;
      cutPower(site, site.world.find('w1'), 86_400);
    };

    await desk.rotate(DEFAULT_CA);

    expect([site.powerless.size, desk.apps[0].pods.flatMap(({ stops }) => stops)], desk.story.join('\n')).toEqual([
      1,
      [],
    ]);
    restorePower(site, 'w1');
    await desk.pass(120);
    const { code, text } = await desk.rotate(DEFAULT_CA);
    const kept = desk.apps[0].pods.find(({ node }) => node === 'cp1');
    expect([code, kept.stops.length, desk.cutOff(), desk.apps[0].revisions.length], text).toEqual([0, 3, [], 1]);
  });

  it('happens again in the next rotation, although the pod has the mark of the last', async () => {
    const desk = await aDesk('1+0', [PROMETHEUS]);

    const codes = [];
    for (const flags of [KEY, DEFAULT_CA, DEFAULT_CA, KEY]) codes.push((await desk.rotate(flags)).code);

    expect([codes, desk.fates(), desk.cutOff()], desk.story.join('\n')).toEqual([[0, 0, 0, 0], [[4, 4, 4]], []]);
  });
});
