import { afterAll, beforeAll } from 'vitest';
import { selfHostingCluster } from '../e2e/self-hosted.ts';
import type { Lock } from '../support/lock.ts';
import { describeReal } from '../support/real.ts';
import type { TalosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { lockThreeControlPlanes } from '../talos/teardown.ts';
import { controllerRotationSuite } from './controller-rotation-suite.ts';

const NEEDS = { tools: RIG_TOOLS, programs: ['helm', 'nft'], root: true, linux: true };

describeReal('real Talos with three control planes and a worker', NEEDS, () => {
  let cluster: TalosCluster;
  let turn: Lock;

  beforeAll(async () => {
    turn = await lockThreeControlPlanes('running the real-component tier');
    cluster = await selfHostingCluster({ controlPlanes: 3, workers: 1, name: 'prod', hidesState: true });
  });

  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
    turn?.release();
  });

  controllerRotationSuite(() => cluster);
});
