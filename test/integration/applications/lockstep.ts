import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import type { KubeClient, PodObject } from '../../../pkg/kube/index.ts';
import { pass } from '../../simulation/applications/hands.ts';
import { control } from '../../simulation/applications/world/controllers.ts';
import { runPod } from '../../simulation/applications/world/kubelet.ts';
import type { Site } from '../../simulation/applications/world/model.ts';
import { type Api, NODES, PODS, realApi, serverOf, worldApi } from './apis.ts';
import { copyNodes, copyVolumes, createObjects, nodeText, reportedNodes } from './objects.ts';
import { createTwins } from './twins.ts';
import { viewOf } from './view.ts';
import { startWebhook } from './webhook.ts';

/** How long Kubernetes has to reach the world's state. */
const PATIENCE_MS = 40_000;

/** How long it must then stay there, so that a pod which only Kubernetes creates has time to appear. */
const QUIET_MS = 300;

/** The world and a real cluster, which are compared after every change. Each method rejects at a difference. */
export interface Lockstep extends Disposable {
  readonly world: Api;
  /** Each state that both have been in, and each eviction. */
  readonly story: readonly string[];
  setCordon(node: string, unschedulable: boolean): Promise<void>;
  evict(pod: string): Promise<void>;
  /** Lets simulated time pass. */
  wait(seconds: number): Promise<void>;
}

export async function startLockstep(site: Site, client: KubeClient): Promise<Lockstep> {
  const [world, real] = [worldApi(site), realApi(client)];
  const twins = createTwins(site, world, real);
  const story: string[] = [];
  const lately = (): string => `Kubernetes (+) differs from the world (-) after:\n${story.slice(-25).join('\n')}\n`;
  let agreed = { nodes: [] as string[], view: [] as string[], boots: [] as number[] };
  site.tell = (text) => story.push(`  (${text})`);

  async function realView(expected: readonly string[]): Promise<string[]> {
    const deadline = performance.now() + PATIENCE_MS;
    for (let didAgree = false; ;) {
      await twins.tend();
      const view = await viewOf(real, twins.nameOf);
      const agrees = isDeepStrictEqual(view, expected);
      if (agrees ? didAgree : performance.now() > deadline) return view;
      didAgree = agrees;
      await sleep(agrees ? QUIET_MS : 100);
    }
  }

  async function compare(): Promise<void> {
    // The only control plane is rebooting.
    if (serverOf(site) === undefined) return;
    // The world acts in ticks, and Kubernetes at once. Compare where both come to rest.
    for (const { pods } of site.apps) for (const pod of pods) runPod(site, pod);
    for (let round = 0; round < 3; round += 1) for (const app of site.apps) control(site, app, site.world.clock.now());
    const nodes = await reportedNodes(site, world);
    const boots = site.world.machines().map(({ boot }) => boot);
    const now = { nodes: nodes.map(nodeText), view: await viewOf(world), boots };
    if (isDeepStrictEqual(now, agreed)) return;
    story.push(...now.nodes.filter((line) => !agreed.nodes.includes(line)));
    if (!isDeepStrictEqual(now.nodes, agreed.nodes)) await copyNodes(nodes, real);
    await copyVolumes(world, real);
    expect(await realView(now.view), lately()).toEqual(now.view);
    story.push(...now.view.filter((line) => !agreed.view.includes(line)));
    agreed = now;
  }

  const webhook = await startWebhook(real, twins.find);
  await createObjects(world, real);
  await compare();
  return {
    ...webhook,
    world,
    story,
    async setCordon(node, unschedulable) {
      await world.send('PATCH', `${NODES}/${node}`, { spec: { unschedulable } });
      await compare();
    },
    async evict(name) {
      const pod = (await real.list<PodObject>(PODS)).find((each) => twins.nameOf(each) === name);
      if (pod === undefined) return;
      // Kubernetes goes first, because its webhook asks the world.
      const answer = await real.evict(pod.metadata.name, false);
      const status = await world.evict(name, false);
      story.push(`eviction of ${name}: ${status}`);
      expect(answer, lately()).toBe(status);
      await compare();
    },
    async wait(seconds) {
      for (let second = 0; second < seconds; second += 1) {
        await pass(site, 1);
        await compare();
      }
    },
  };
}
