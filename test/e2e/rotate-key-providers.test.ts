import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { layoutDigest, readLayout } from '../../pkg/machineconfig/index.ts';
import { describeReal } from '../support/real.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { regenerateConfiguration } from '../talos/configuration.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { type IchorProcess, startIchor } from './ichor-process.ts';

const PATIENCE = { timeout: 300_000, interval: 500 };

describeReal(
  'ichor cluster rotate-key, when changing the encryption provider of a 1+0 cluster,',
  { tools: RIG_TOOLS, root: true, linux: true },
  () => {
    let cluster: TalosCluster;
    let directory: OperatorDirectory;
    const plugins: ChildProcessWithoutNullStreams[] = [];

    beforeAll(async () => {
      cluster = await talosCluster({ controlPlanes: 1, workers: 0, name: 'providers' });
      directory = await operatorDirectory(cluster);
      await cluster.kubectl(['create', 'secret', 'generic', 'kept', '--from-literal', 'value=kept']);
    });

    afterAll(async () => {
      for (const plugin of plugins) plugin.kill();
      await directory?.[Symbol.asyncDispose]();
      await cluster?.[Symbol.asyncDispose]();
    });

    function start(line: string): IchorProcess {
      return startIchor([...line.split(' '), '--dir', directory.path], { home: directory.path });
    }

    /** Runs a command, checks that the Secret is still readable, and returns the output. */
    async function ichor(line: string): Promise<string> {
      const running = start(line);
      expect(await running.ended, running.output()).toBe(0);
      expect((await cluster.kubectl(['get', 'secret', 'kept', '-o', 'jsonpath={.data.value}'])).stdout).toBe(
        btoa('kept'),
      );
      return running.output();
    }

    /**
     * Starts a KMS plugin in the node's network namespace, where kube-apiserver reaches its abstract socket without a
     * mount.
     */
    async function startPlugin(name: string): Promise<ChildProcessWithoutNullStreams> {
      const network = `--net=/proc/${cluster.machine('cp1').pids('etcd')[0]}/ns/net`;
      const plugin = spawn('nsenter', [network, process.execPath, join(import.meta.dirname, 'kms-plugin.ts'), name]);
      plugins.push(plugin);
      await expect.poll(() => readFile(`/proc/${plugin.pid}/net/unix`, 'utf8'), PATIENCE).toContain(`@${name}`);
      return plugin;
    }

    it('refuses to start if no KMS plugin listens at the given abstract socket', async () => {
      const running = start('cluster rotate-key --yes --kms absent=unix:///@absent');

      expect(await running.ended).toBe(4);
      expect(running.output()).toContain('no KMS plugin listens at unix:///@absent on cp1');
    });

    it('does not switch to a KMS plugin that is down, and lets the user delete the operation', async () => {
      const running = start('cluster rotate-key --yes --verbose --kms absent=unix:///var/log/audit/kube/absent.sock');
      await vi.waitFor(() => expect(running.output()).toContain('kms-provider'), PATIENCE);
      running.kill9();
      await running.ended;

      expect(running.output()).not.toContain('stage Issuing');
      await ichor(`operation delete --yes ${/rotate-key-[\d-]+/.exec(running.output())?.[0]}`);
    });

    it('moves to a KMS plugin, handles a change of its key ID, and moves to a second plugin', async () => {
      const plugin = await startPlugin('first');
      expect(await ichor('cluster rotate-key --yes -o yaml --kms first=unix:///@first')).toContain('kmsKeyID: first-1');

      plugin.kill('SIGHUP');
      await vi.waitFor(() => expect(String(plugin.stdout.read())).toContain('first-2'), PATIENCE);
      expect(await ichor('cluster rotate-key --yes -o yaml')).toContain('kmsKeyID: first-2');

      await startPlugin('second');
      expect(await ichor('cluster rotate-key --yes -o yaml --kms second=unix:///@second')).toContain(
        'kmsKeyID: second-1',
      );
    });

    it("moves from KMS to a local key, and writes a patch from which talosctl generates the node's encryption rules", async () => {
      await ichor('cluster rotate-key --yes --provider aesgcm --resources *.*');
      await directory.handBack();

      const patch = join(directory.path, 'documents', 'encryption-patch.yaml');
      const generated = await readFile(await regenerateConfiguration(cluster.directory, [patch]), 'utf8');
      const running = (await cluster.machine('cp1').readFile('/system/state/config.yaml')).toString();
      expect(layoutDigest(readLayout(generated, 'generated'))).toBe(layoutDigest(readLayout(running, 'cp1')));
    });

    it('leaves no object under an aesgcm key that encrypted every resource, after a move to secretbox', async () => {
      expect(await ichor('cluster rotate-key --yes -o json --provider secretbox')).toContain('0 objects under aesgcm');
    });
  },
);
