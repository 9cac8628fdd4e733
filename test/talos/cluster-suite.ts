import { readFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { acceptsTcp } from '../support/tcp.ts';
import { succeeded } from './clients.ts';
import type { TalosCluster } from './cluster.ts';
import { BUSY_ATTEMPT_MS, kubeconfigCredentials, startTraffic } from './traffic.ts';
import { waitFor } from './wait.ts';

const MIRROR = (name: string) =>
  `apiVersion: v1alpha1\nkind: RegistryMirrorConfig\nname: ${name}\nendpoints:\n  - url: http://192.0.2.1:5000\n`;

/**
 * Tests the harness's machine controls, such as power loss and network cuts, on three control planes and a worker. It
 * leaves the worker replaced, and undoes every other change.
 */
export function rigClusterSuite(given: () => TalosCluster): void {
  describe('three control planes and a worker', () => {
    let cluster: TalosCluster;

    beforeAll(async () => {
      cluster = given();
      await cluster.healthy();
    });

    // Undo all faults, so that a failed test does not break the following ones.
    afterEach(async () => {
      for (const machine of cluster?.machines ?? []) await machine.mend();
    });

    afterAll(async () => {
      await cluster?.mend();
    });

    const talosBootId = async (name: string) => {
      const { address } = cluster.machine(name);
      const args = ['get', 'bootid', '-o', 'jsonpath={.spec.bootID}'];
      return succeeded('boot ID', await cluster.talosctl(args, { node: address })).trim();
    };
    const kubernetesBootId = async (name: string) =>
      succeeded(
        'boot ID of the node',
        await cluster.kubectl(['get', 'node', name, '-o', 'jsonpath={.status.nodeInfo.bootID}']),
      );
    /** Whether a node's Talos API accepts a connection within three seconds. */
    const answers = (name: string) => acceptsTcp({ host: cluster.machine(name).address, port: 50_000 });
    const livez = async (name: string) => {
      const server = `https://${cluster.machine(name).address}:6443`;
      const result = await cluster.kubectl(['--server', server, '--request-timeout=3s', 'get', '--raw', '/livez']);
      return result.stdout;
    };

    it('start within 4 GiB of memory, and log the startup time', () => {
      const { healthy } = cluster.milestones;
      const memory = Math.round(cluster.memory() / 2 ** 20);
      process.stderr.write(`talos 3+1: healthy after ${healthy} ms, ${memory} MiB of anonymous memory\n`);

      // The startup time is logged but not asserted, because other work may share the host.
      expect(memory).toBeLessThanOrEqual(4096);
    });

    it('Talos, Kubernetes and the harness agree on the boot ID of every machine', async () => {
      for (const machine of cluster.machines) {
        expect(await talosBootId(machine.name)).toBe(machine.bootId());
        expect(await kubernetesBootId(machine.name)).toBe(machine.bootId());
      }
    });

    it('a reboot through the API gives one machine a new boot ID and the others keep theirs', async () => {
      const before = cluster.machines.map((machine) => machine.bootId());
      const { address } = cluster.machine('cp2');

      succeeded('reboot', await cluster.talosctl(['reboot', '--wait=false'], { node: address }));
      await waitFor('another boot of cp2', 300_000, () => cluster.machine('cp2').bootId() !== before[1]);
      await cluster.healthy();

      const changed = cluster.machines.filter((machine, index) => machine.bootId() !== before[index]);
      expect(changed.map(({ name }) => name)).toEqual(['cp2']);
      await waitFor(
        'the new boot ID in Kubernetes',
        300_000,
        async () => (await kubernetesBootId('cp2')) !== before[1],
      );
      expect(await kubernetesBootId('cp2')).toBe(cluster.machine('cp2').bootId());
      expect(await talosBootId('cp2')).toBe(cluster.machine('cp2').bootId());
    }, 900_000);

    it('while one machine has no power, steady traffic loses no write and always finds an API server', async () => {
      const machine = cluster.machine('cp3');
      const before = machine.bootId();
      await using traffic = startTraffic({
        servers: cluster.apiServers,
        credentials: kubeconfigCredentials(readFileSync(cluster.kubeconfigFile, 'utf8')),
        timeoutMs: BUSY_ATTEMPT_MS,
      });
      await waitFor('traffic', 120_000, () => traffic.report().requests > 100);

      await machine.powerOff();
      expect(machine.isOn()).toBe(false);
      const { requests } = traffic.report();
      await waitFor('traffic without cp3', 120_000, () => traffic.report().requests > requests + 200);
      await machine.powerOn();
      await cluster.healthy();

      const report = await traffic.stop();
      process.stderr.write(`talos traffic over a power loss: ${JSON.stringify({ ...report, examples: undefined })}\n`);
      expect(report.retried).toBeGreaterThan(0);
      // A request may fail here: if the etcd leader lost its power, writes wait for an election.
      expect(report).toMatchObject({ lostWrites: 0, allDown: { times: 0 } });
      expect(machine.bootId()).not.toBe(before);
      expect(await talosBootId('cp3')).toBe(machine.bootId());
    }, 900_000);

    it('a machine whose boot the harness holds back boots once it is released', async () => {
      const machine = cluster.machine('w1');
      const boots = machine.boots();

      machine.holdBoot();
      succeeded('reboot', await cluster.talosctl(['reboot', '--wait=false'], { node: machine.address }));
      await waitFor('the machine to be held', 300_000, () => machine.isHeld());
      expect(machine.boots()).toBe(boots);
      expect(machine.pids('machined')).toEqual([]);
      machine.releaseBoot();
      await waitFor('the boot', 120_000, () => machine.boots() === boots + 1);

      await cluster.healthy();
      expect(machine.isHeld()).toBe(false);
    }, 900_000);

    it('a node whose network is cut is unreachable, keeps running, and returns when the network is restored', async () => {
      const machine = cluster.machine('cp3');
      const before = machine.bootId();

      await machine.cutNetwork();
      expect(await answers('cp3')).toBe(false);
      expect(await answers('cp2')).toBe(true);
      expect(machine.pids('etcd')).toHaveLength(1);
      await machine.mendNetwork();

      await waitFor('cp3 to answer', 120_000, () => answers('cp3'));
      expect(machine.bootId()).toBe(before);
    });

    it.each(['kube-apiserver', 'etcd', 'kubelet', 'apid', 'machined'])(
      'the test harness can suspend and resume the %s process on a node',
      async (program) => {
        const machine = cluster.machine('cp3');

        expect(await machine.freeze(program)).toBe(1);
        expect(machine.thaw(program)).toBe(1);
        expect(machine.thaw()).toBe(0);
      },
    );

    it('a frozen API server does not answer and the others do', async () => {
      const machine = cluster.machine('cp3');

      await machine.freeze('kube-apiserver');
      expect(await livez('cp3')).toBe('');
      await waitFor('the API server of cp1, meanwhile', 60_000, async () => (await livez('cp1')) === 'ok');
      machine.thaw('kube-apiserver');

      await waitFor('the API server of cp3', 120_000, async () => (await livez('cp3')) === 'ok');
    }, 900_000);

    it('with a full STATE volume, Talos applies a config but persists it only once there is room', async () => {
      const machine = cluster.machine('w1');
      const kept = async () => (await machine.readFile('/system/state/config.yaml')).toString();
      const args = ['patch', 'mc', '--mode=no-reboot', '-p', MIRROR('full.example.org')];

      await machine.fillState();
      succeeded('patch', await cluster.talosctl(args, { node: machine.address }));
      const active = succeeded(
        'active',
        await cluster.talosctl(['get', 'mc', '-o', 'yaml'], { node: machine.address }),
      );
      expect(active).toContain('full.example.org');
      expect(await kept()).not.toContain('full.example.org');

      machine.freeState();
      await waitFor('Talos to keep it', 120_000, async () => (await kept()).includes('full.example.org'));
    });

    it('node files can be read, and persistent ones also while the node is off', async () => {
      const machine = cluster.machine('w1');
      const running = await machine.readFile('/system/state/config.yaml');
      expect((await machine.readFile('/etc/os-release')).toString()).toContain('Talos');
      expect(await machine.log('kubelet')).toContain('kubelet');
      expect(await machine.console()).toContain('[talos]');

      await machine.powerOff();
      expect(await machine.readFile('/system/state/config.yaml')).toEqual(running);
      await expect(machine.readFile('/etc/os-release')).rejects.toThrow(
        '/etc/os-release cannot be read while the machine is off: only what is below /var, /system/state and /opt is kept',
      );
      await machine.powerOn();
      await cluster.healthy();
    }, 900_000);

    it('a replaced worker has a new identity under the same name', async () => {
      const machine = cluster.machine('w1');
      const identity = async () => (await machine.readFile('/system/state/node-identity.yaml')).toString();
      const before = await identity();

      await machine.replace();
      await waitFor('its identity', 300_000, async () => (await identity()) !== '');
      await cluster.healthy();

      expect(await identity()).not.toBe(before);
    }, 900_000);
  });
}
