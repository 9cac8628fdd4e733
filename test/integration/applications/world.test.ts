import { expect, it } from 'vitest';
import { beginReboot, createRandom } from '../../../internal/simulator/index.ts';
import { controllerOf, type PodObject } from '../../../pkg/kube/index.ts';
import { aScenario, REBOOTS, reboots } from '../../simulation/applications/builders.ts';
import { withObstacles } from '../../simulation/applications/obstacles.ts';
import { plainScenarioOf, type Scenario } from '../../simulation/applications/scenario.ts';
import { livePods } from '../../simulation/applications/world/model.ts';
import { createSite } from '../../simulation/applications/world/site.ts';
import { createCluster } from '../../simulation/journeys/cluster.ts';
import { describeReal } from '../../support/real.ts';
import { CONTROL_PLANE_TOOLS, startControlPlane } from '../kube/control-plane.ts';
import { PODS, serverOf } from './apis.ts';
import { startLockstep } from './lockstep.ts';

/** `SEEDS=7,8` compares other scenarios of the application search. */
const SEEDS = (process.env.SEEDS ?? '1,2,3,4,5,6,7,8').split(',').map(Number);

/** The scripted kubelets send no heartbeats. The other flags only save time. */
const CONTROLLER_MANAGER_FLAGS = [
  '--node-monitor-grace-period=1h',
  '--node-monitor-period=1s',
  '--pvclaimbinder-sync-period=1s',
  '--kube-api-qps=200',
];

/**
 * Cordons, drains, reboots and uncordons each node, in the world and on a real control plane. The drains are careless
 * on purpose: they ask for evictions that must be refused, and leave some pods to the reboot.
 */
async function compare({ seed, controlPlanes, workers, apps }: Scenario, { breaks = 0.3, evicts = 0.6 } = {}) {
  const world = await createCluster(seed, { controlPlanes, workers, shape: 'typed', version: '1.14.1' });
  // The real cluster has no operator that would move a pod.
  const site = await createSite(
    world,
    apps.map((app) => ({ ...app, webhook: app.webhook && { code: app.webhook.code } })),
  );
  await using plane = await startControlPlane({
    controllerManager: true,
    controllerManagerFlags: CONTROLLER_MANAGER_FLAGS,
    scheduler: true,
  });
  using both = await startLockstep(site, plane.client());
  const random = createRandom(seed, 'drains');
  const longestStart = Math.max(...apps.map(({ startSeconds }) => startSeconds));

  for (const machine of world.machines()) {
    const { name, boot } = machine;
    const running = site.apps.flatMap(livePods);
    if (running.length > 0 && random.chance(breaks)) random.pick(running).isBroken = true;
    await both.wait(1);
    await both.setCordon(name, true);
    for (let round = 0; round < 2; round += 1) {
      for (const pod of await both.world.list<PodObject>(PODS)) {
        if (pod.spec.nodeName === name && controllerOf(pod)?.kind !== 'DaemonSet' && random.chance(evicts))
          await both.evict(pod.metadata.name);
      }
      await both.wait(random.between(1, 30));
    }
    beginReboot(world, machine);
    const isBack = (): boolean =>
      machine.boot !== boot &&
      machine.kubelet.isRunning &&
      machine.node?.ready === 'True' &&
      serverOf(site) !== undefined;
    for (let second = 0; second < 600 && !isBack(); second += 1) await both.wait(1);
    expect(isBack()).toBe(true);
    await both.wait(random.between(5, 30));
    await both.setCordon(name, false);
    await both.wait(longestStart + 10);
  }
  return both.story;
}

describeReal(
  "the application search's world, beside a real API server, controller manager and scheduler",
  { tools: [...CONTROL_PLANE_TOOLS, 'kube-scheduler'] },
  () => {
    it.each(SEEDS)('agrees on the pods and evictions of seed %i', async (seed) => {
      expect(await compare(withObstacles(plainScenarioOf(seed)))).toContainEqual(
        expect.stringMatching(/^pod .*(Succeeded|terminating)/),
      );
    });

    it('refuses to evict a broken single replica under maxUnavailable: 1', async () => {
      const scenario = aScenario('1+1', REBOOTS, { budget: { maxUnavailable: 1 } });

      expect(await compare(scenario, { breaks: 1, evicts: 1 })).toContainEqual(
        expect.stringMatching(/^eviction .* 429 /),
      );
    });

    it('agrees on slow stops, a finalizer, a lack of room and the refusals of a webhook', async () => {
      const scenario = reboots('1+1', [
        { kind: 'StatefulSet', stop: 360, graceSeconds: 600 },
        { stop: 'finalizer' },
        { placement: 'large' },
        ...([400, 403, 429] as const).map((code) => ({ webhook: { code } })),
      ]);
      const story = (await compare(scenario, { breaks: 0, evicts: 1 })).join('\n');

      expect(story).toMatch(/pod alder-0: .*Running, terminating within 600 s/);
      expect(story).toMatch(/pod birch-.*Succeeded, terminating within 0 s/);
      expect(story).toMatch(/pod cedar-\S+ Unschedulable/);
      for (const code of [400, 403, 429]) expect(story).toContain(`${code} admission webhook`);
    });

    it('agrees on which pod a drained pod preempts, and on which node', async () => {
      const set = { kind: 'StatefulSet', placement: 'local' } as const;
      const scenario = reboots('1+2', [
        { memory: 4, priority: 1_000, startsOn: ['cp1'] },
        { ...set, memory: 7, priority: 100, startsOn: ['w1'] },
        { ...set, memory: 3, priority: 100, startsOn: ['w2'] },
        { ...set, memory: 3, startsOn: ['w2'] },
      ]);
      const story = await compare(scenario, { breaks: 0, evicts: 1 });

      expect(story).toContainEqual(expect.stringMatching(/^pod alder-\S+ Unschedulable, nominated for w2/));
      expect(story.find((line) => line.includes(', preempted'))).toMatch(/^pod hazel-0: w2/);
      expect(story).toContainEqual(expect.stringMatching(/^pod hazel-0: Unschedulable/));
    });

    it('holds back the later pods of a StatefulSet whose replica is sick', async () => {
      const set = { kind: 'StatefulSet', replicas: 5, past: 'sick-replica', budget: { minAvailable: 3 } } as const;

      expect(await compare(aScenario('3+0', REBOOTS, set), { breaks: 0 })).toContainEqual(
        expect.stringMatching(/^budget alder: [0-2] healthy/),
      );
    });
  },
);
