import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { shellQuote } from '../../../pkg/files/index.ts';
import { createKubeClient, isKubeError, type KubeClient } from '../../../pkg/kube/index.ts';
import { isTrustError } from '../../store/kubernetes/connection.ts';
import { connectManagement, kubeconfigFiles, type ManagementOptions } from '../../store/kubernetes/index.ts';
import { loadKubeconfig } from '../../store/kubernetes/kubeconfig.ts';
import { type Invocation, text } from '../command.ts';

/** Holds a directory of credentials for each TalosCluster, unless `--credentials-dir` names another. */
export function credentialsHome({ environment }: Invocation): string {
  return resolve(environment.workingDirectory, environment.homeDirectory, '.ichor', 'clusters');
}

/** The command that makes a shell's kubectl and ichor use this kubeconfig. */
export function exportCommand(kubeconfig: string): string {
  return `export KUBECONFIG=${shellQuote(kubeconfig)}`;
}

/** Whether a new command would be refused with this kubeconfig. A running one has learned the new CA. */
export async function isLockedOut(source: ManagementOptions): Promise<boolean> {
  using fresh = await connectManagement(source).catch(() => undefined);
  return fresh !== undefined && (await probe(fresh.client).then(() => false, isTrustError));
}

/** Finds a kubeconfig from a hand-off whose CA the API server of `source` uses. Its credentials are not sent. */
export async function findHandOffKubeconfig(
  invocation: Invocation,
  source: ManagementOptions,
): Promise<string | undefined> {
  const [home, given] = [credentialsHome(invocation), text(invocation.options, 'credentialsDir')];
  const directories =
    given === undefined
      ? (await readdir(home).catch(() => [])).map((name) => join(home, name))
      : [resolve(invocation.environment.workingDirectory, given)];
  const files = directories.flatMap((each) => [join(each, 'kubeconfig'), join(each, 'kubeconfig.new')]);
  const [refused] = kubeconfigFiles(source);
  for (const file of files) if (file !== refused && (await trustsServer(file, source))) return file;
  return undefined;
}

async function trustsServer(kubeconfig: string, source: ManagementOptions): Promise<boolean> {
  try {
    const { trust } = (await loadKubeconfig({ kubeconfig, env: {} })).options;
    const { options: route } = await loadKubeconfig(source);
    const client = createKubeClient({ ...route, trust, credentials: { kind: 'anonymous' } });
    await probe(client).finally(() => client.close());
    return true;
  } catch (error) {
    // Any HTTP status shows that the handshake succeeded.
    return isKubeError(error) && error.status !== undefined;
  }
}

function probe(client: KubeClient): Promise<unknown> {
  return client.request({ method: 'GET', path: '/api', doing: 'try the kubeconfig', deadlineMs: 5_000 });
}
