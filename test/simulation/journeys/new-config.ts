import { type SimMachine, writeConfiguration } from '../../../internal/simulator/index.ts';
import type { ClusterStore } from '../../../internal/store/index.ts';
import type { Terminal } from './terminal.ts';

/** The config that the owner generates for a machine from the store's bundle. */
export async function currentConfig(
  terminal: Terminal,
  { name: hostname, role, born }: Pick<SimMachine, 'name' | 'role' | 'born'>,
): Promise<string> {
  const { bundle } = await ((await terminal.store().open()) as ClusterStore).readState();
  const shape = born.includes('EtcdCAConfig') ? 'typed-etcd' : born.includes('KubeClusterConfig') ? 'typed' : 'legacy';
  return writeConfiguration({ role, hostname, shape, bundle });
}
