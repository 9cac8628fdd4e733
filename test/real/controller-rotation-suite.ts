import { beforeAll, describe, expect, it } from 'vitest';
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
import { NAMESPACE, uninstallChart } from '../e2e/self-hosted.ts';
import { succeeded } from '../talos/clients.ts';
import type { TalosCluster } from '../talos/cluster.ts';

/**
 * Tests a rotation by a controller that runs in the cluster. Leaves the cluster and its directory on new secrets, with
 * the chart uninstalled.
 */
export function controllerRotationSuite(cluster: () => TalosCluster): void {
  describe('a controller that replaces all nine secrets of its own cluster after a leak', () => {
    let before: Before;
    let leaked: Awaited<ReturnType<typeof leak>>;
    let oldKeys: string[];
    let rotation: ControllerRotation;
    const kubectl = async (line: string) =>
      succeeded(line, await cluster().kubectl(['-n', NAMESPACE, ...line.split(' ')]));

    beforeAll(async () => {
      before = await takeBefore(cluster());
      oldKeys = await keysOf(cluster().secretsFile);
      leaked = await leak(cluster());
      rotation = await rotateWithController(cluster(), {
        extraArgs: ['--settle=10s'],
        example: 'leak-response.yaml',
        // The clients share the nodes' CPUs, so they poll slowly. An API server takes seconds to start, so this
        // interval still catches every outage.
        everyMs: 500,
      });
      console.info(JSON.stringify({ ...rotation, traffic: { ...rotation.traffic, examples: undefined } }));
    }, 2_400_000);

    it('completes although the active pod is killed before one reboot and during a reboot', async () => {
      expect(rotation).toMatchObject({
        killedBeforeReboot: true,
        killedDuringReboot: expect.stringMatching(/^ichor-/),
      });
      expect(await kubectl('wait --for=condition=Complete talosoperation --all')).toContain('condition met');
    });

    it('fails no request and loses no write', () => {
      expect(rotation.traffic, rotation.traffic.failures.join('\n')).toMatchObject({
        failed: 0,
        lostWrites: 0,
        allDown: { times: 0 },
      });
    });

    it('reboots each control plane twice and no worker', () => {
      const reboots = cluster().machines.map((machine) => machine.boots() - (before.boots[machine.name] ?? 0));

      expect(reboots).toEqual([2, 2, 2, 0]);
    });

    it('leaves a healthy cluster with valid configs', async () => {
      await expectHealthy(cluster());
      await expectValidConfigurations(cluster());
    });

    it('leaves no endpoint that accepts the old credentials', async () => {
      await expectOldRefused(cluster(), before, CA_TARGETS);
      await leaked.expectWorthless();
    });

    it('puts no key in its logs, events, status or audit trail', async () => {
      const texts = {
        logs: await kubectl('logs deployment/ichor --tail=-1'),
        objects: await kubectl('get talosclusters,talosmachines,talosoperations,events,configmaps -o yaml'),
      };

      expect(findKeyBytes(texts, [...oldKeys, ...(await keysOf(cluster().secretsFile))])).toEqual([]);
    });

    it('keeps the bundle Secret when the TalosCluster is deleted and the chart is uninstalled', async () => {
      await kubectl('delete taloscluster prod');
      await uninstallChart(cluster());

      expect(await kubectl('get secrets -o name')).toContain('secret/prod-bundle');
    });
  });
}
