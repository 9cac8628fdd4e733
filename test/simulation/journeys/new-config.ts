import { type SimMachine, writeConfiguration } from '../../../internal/simulator/index.ts';
import { type ClusterStore, ENCRYPTION_PATCH_DOCUMENT } from '../../../internal/store/index.ts';
import type { Terminal } from './terminal.ts';

/** The config that the owner generates for a machine from the store's bundle and its encryption patch. */
export async function currentConfig(
  terminal: Terminal,
  { name: hostname, role, born }: Pick<SimMachine, 'name' | 'role' | 'born'>,
  restorePatch?: string,
): Promise<string> {
  const store = (await terminal.store().open()) as ClusterStore;
  const { bundle } = await store.readState();
  const shape = born.includes('EtcdCAConfig') ? 'typed-etcd' : born.includes('KubeClusterConfig') ? 'typed' : 'legacy';
  const patch = role === 'worker' ? undefined : (restorePatch ?? (await store.readDocument(ENCRYPTION_PATCH_DOCUMENT)));
  if (patch !== undefined) {
    const typed = writeConfiguration({ role, hostname, shape: shape === 'legacy' ? 'typed' : shape, bundle });
    const patched = (each: string) => (each.includes('KubeEtcdEncryptionConfig') ? patch.split('---\n').at(-1) : each);
    return typed.split('---\n').map(patched).join('---\n');
  }
  const { secretboxEncryptionSecret: secretbox, aescbcEncryptionSecret: aescbc } = bundle;
  if (secretbox !== undefined || aescbc === undefined) return writeConfiguration({ role, hostname, shape, bundle });
  // Imitate `talosctl gen config --talos-version v1.2`, which Ichor's import advises for an aescbc key.
  const old = { ...bundle, secretboxEncryptionSecret: aescbc };
  return writeConfiguration({ role, hostname, shape: 'legacy', bundle: old }).replace('secretboxEnc', 'aescbcEnc');
}
