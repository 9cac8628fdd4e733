import { join } from 'node:path';
import { readProxiedAccess } from '../../store/directory/access-files.ts';
import { type ClusterAccess, type ClusterStore, createNodeFileSystem } from '../../store/index.ts';
import { defaultKubeconfigsOf } from '../access.ts';
import type { Invocation } from '../command.ts';
import { defaultTalosconfigOf, directoryOf } from '../open-cluster.ts';

/**
 * The proxies that the user's own files give for a TalosCluster. They replace `spec.proxyUrl` for the command's own
 * connections, because a workstation may need a bastion that the controller does not.
 */
export function ownProxies(
  invocation: Invocation,
  store: ClusterStore,
  credentialsDir: string,
): Promise<ClusterAccess> {
  const { environment } = invocation;
  const local = (name: string): string[] => [directoryOf(invocation), credentialsDir].map((each) => join(each, name));
  return readProxiedAccess(store, createNodeFileSystem(), {
    talosconfigs: [defaultTalosconfigOf(environment), ...local('talosconfig')],
    kubeconfigs: [...defaultKubeconfigsOf(environment), ...local('kubeconfig')],
  });
}
