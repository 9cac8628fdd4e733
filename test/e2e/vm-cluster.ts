import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { sayOnStderr } from '../support/clock-lines.ts';
import { succeeded } from '../talos/clients.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { machineDirectory } from '../talos/layout.ts';
import { lockThreeControlPlanes } from '../talos/teardown.ts';
import { withConsole } from '../talos/vm/console.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { startIchor } from './ichor-process.ts';
import { tryLeakedSecrets, workingSecrets } from './leak-check.ts';

/** A VM with Talos in metal mode, and its owner's cluster directory. */
export interface VmCluster {
  readonly cluster: TalosCluster;
  talosctl(line: string): Promise<string>;
  /** Runs Ichor to its end, expects this exit code and returns what it printed. */
  ichor(line: string, code?: number): Promise<string>;
  /** Awaits a step in which the VM may boot. A failure shows the end of its console. */
  booting<T>(step: Promise<T>): Promise<T>;
  currentBundle(): Promise<string>;
  /** The secrets of this bundle that the node accepts. */
  workingOf(bundle: string): Promise<string[]>;
}

/** Starts the VM. Disposing of `stack` removes it. */
export async function vmCluster(stack: AsyncDisposableStack): Promise<VmCluster> {
  // Take the lock for CPU-heavy suites: like three control planes, an emulated VM needs both processors.
  stack.use(await lockThreeControlPlanes('rotating in a VM'));
  const cluster = stack.use(await talosCluster({ controlPlanes: 1, workers: 0, name: 'vm', vm: true }));
  const directory = stack.use(await operatorDirectory(cluster));
  const talosctl = async (line: string) => succeeded(line, await cluster.talosctl(line.split(' ')));
  expect(await talosctl('get platformmetadata -o jsonpath={.spec.platform}')).toContain('metal');
  const booting = <T>(step: Promise<T>) =>
    withConsole(join(machineDirectory(cluster.directory, 'cp1'), 'console.log'), step);
  return {
    cluster,
    booting,
    talosctl,
    async ichor(line, code = 0) {
      sayOnStderr(`ichor ${line}`);
      const started = startIchor([...line.split(' '), '--dir', directory.path], { home: directory.path, echo: true });
      stack.defer(() => started.kill9());
      await booting(started.ended.then((ended) => expect(ended).toBe(code)));
      await directory.handBack();
      return started.output();
    },
    currentBundle: () => readFile(cluster.secretsFile, 'utf8'),
    workingOf: async (bundle) => workingSecrets(await tryLeakedSecrets(cluster, bundle)),
  };
}
