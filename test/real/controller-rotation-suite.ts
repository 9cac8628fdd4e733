import { afterAll, beforeAll, expect, it } from 'vitest';
import { CA_TARGETS } from '../../api/v1alpha1/index.ts';
import { type ControllerRotation, rotateWithController } from '../e2e/controller-rotation.ts';
import {
  type Before,
  expectHealthy,
  expectOldRefused,
  expectValidConfigurations,
  takeBefore,
} from '../e2e/end-state.ts';
import { findKeyBytes, keysOf } from '../e2e/key-scan.ts';
import { leak } from '../e2e/leak.ts';
import { NAMESPACE, selfHostingCluster, uninstallChart } from '../e2e/self-hosted.ts';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import type { TalosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { lockThreeControlPlanes } from '../talos/teardown.ts';

const NEEDS = { tools: RIG_TOOLS, programs: ['helm', 'nft'], root: true, linux: true };

/** Tests a leak response by a controller that runs in the cluster, which has these control planes and a worker. */
export function controllerRotationSuite(controlPlanes: 1 | 3): void {
  describeReal(`a controller that replaces all nine secrets of its own ${controlPlanes}+1 cluster`, NEEDS, () => {
    const stack = new AsyncDisposableStack();
    let cluster: TalosCluster;
    let before: Before;
    let leaked: Awaited<ReturnType<typeof leak>>;
    let oldKeys: string[];
    let rotation: ControllerRotation;
    const kubectl = async (line: string) =>
      succeeded(line, await cluster.kubectl(['-n', NAMESPACE, ...line.split(' ')]));

    beforeAll(async () => {
      if (controlPlanes === 3) stack.use(await lockThreeControlPlanes('responding to a leak'));
      cluster = stack.use(await selfHostingCluster({ controlPlanes, workers: 1, name: 'prod', hidesState: true }));
    });

    afterAll(() => stack.disposeAsync());

    beforeAll(async () => {
      before = await takeBefore(cluster);
      oldKeys = await keysOf(cluster.secretsFile);
      leaked = await leak(cluster);
      rotation = await rotateWithController(cluster, {
        extraArgs: ['--settle=10s'],
        example: 'leak-response.yaml',
        // The clients share the nodes' CPUs, so they poll slowly. An API server takes seconds to start, so this
        // interval still catches every outage.
        everyMs: 500,
      });
      console.info(JSON.stringify({ ...rotation, traffic: { ...rotation.traffic, examples: undefined } }));
    }, 2_400_000);

    it('completes although the active pod is killed before a reboot', async () => {
      expect(rotation.killedBeforeReboot).toBe(true);
      expect(await kubectl('wait --for=condition=Complete talosoperation --all')).toContain('condition met');
    });

    it('loses no write', () => {
      expect(rotation.traffic.lostWrites).toBe(0);
    });

    // The reboot of an only control plane stops the API and the controller.
    if (controlPlanes === 3) {
      it('fails no request, although the active pod is also killed during a reboot', () => {
        expect(rotation.killedDuringReboot).toMatch(/^ichor-/);
        expect(rotation.traffic, rotation.traffic.failures.join('\n')).toMatchObject({
          failed: 0,
          allDown: { times: 0 },
        });
      });
    }

    it('reboots each control plane twice and no worker', () => {
      const reboots = cluster.machines.map((machine) => machine.boots() - (before.boots[machine.name] ?? 0));

      expect(reboots).toEqual([...Array(controlPlanes).fill(2), 0]);
    });

    it('leaves a healthy cluster with valid configs', async () => {
      await expectHealthy(cluster);
      await expectValidConfigurations(cluster);
    });

    it('leaves no endpoint that accepts the old credentials', async () => {
      await expectOldRefused(cluster, before, CA_TARGETS);
      await leaked.expectWorthless();
    });

    it('puts no key in its logs, events, status or audit trail', async () => {
      const texts = {
        logs: await kubectl('logs deployment/ichor --tail=-1'),
        objects: await kubectl('get talosclusters,talosmachines,talosoperations,events,configmaps -o yaml'),
      };

      expect(findKeyBytes(texts, [...oldKeys, ...(await keysOf(cluster.secretsFile))])).toEqual([]);
    });

    it('keeps the bundle Secret when the TalosCluster is deleted and the chart is uninstalled', async () => {
      await kubectl('delete taloscluster prod');
      await uninstallChart(cluster);

      expect(await kubectl('get secrets -o name')).toContain('secret/prod-bundle');
    });
  });
}
