import { readdirSync, readFileSync } from 'node:fs';
import { mkdir, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { writeImage } from '../../packaging/oci.ts';
import { ROOT } from '../architecture/sources.ts';
import { builtIchor } from '../support/built-ichor.ts';
import { folderOf } from '../support/folder.ts';
import { output } from '../support/run.ts';
import { succeeded } from '../talos/clients.ts';
import { type ClusterOptions, type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { KUBE_PROXY_PATCH, masqueradePods } from '../talos/kube-proxy.ts';
import { startIchor } from './ichor-process.ts';

export const NAMESPACE = 'ichor-system';

/** A real cluster that can run the controller: it has kube-proxy, and its registry serves the controller image. */
export async function selfHostingCluster(options: ClusterOptions): Promise<TalosCluster> {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(await folderOf({}));
  const digest = await writeImage({ layout: join(path, 'oci'), dist: dirname(await builtIchor()), tag: 'test' });
  await rename(join(path, 'oci/blobs/sha256'), join(path, 'blobs'));
  await mkdir(join(path, 'repositories/ichor'), { recursive: true });
  await writeFile(join(path, 'repositories/ichor/controller'), digest);
  const cluster = stack.use(
    await talosCluster({
      ...options,
      images: [path, ...(options.images ?? [])],
      patches: { controlPlane: [KUBE_PROXY_PATCH] },
    }),
  );
  await masqueradePods(cluster);
  const owned = stack.move();
  return { ...cluster, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

/** Installs the chart in a namespace that enforces the restricted Pod Security profile. */
export async function installChart(cluster: TalosCluster, values: object): Promise<void> {
  succeeded('create the namespace', await cluster.kubectl(['create', 'namespace', NAMESPACE]));
  const restricted = 'pod-security.kubernetes.io/enforce=restricted';
  succeeded('label the namespace', await cluster.kubectl(['label', 'namespace', NAMESPACE, restricted]));
  await helm(
    cluster,
    ['install', 'ichor', 'charts/ichor', '--values', '-'],
    JSON.stringify({ image: { repository: 'ichor/controller' }, ...values }),
  ).catch(async (error: Error) => {
    throw new Error(`${error.message}\n${await describePods(cluster)}`);
  });
}

/** Runs an ichor command line with this home directory, and returns its output. It must exit with `code`. */
export async function runIchor(home: string, line: string, code = 0): Promise<string> {
  const running = startIchor(line.split(' '), { home, echo: true });
  const ended = await running.ended;
  if (ended !== code) throw new Error(`ichor ${line} exited with code ${ended}, not ${code}:\n${running.output()}`);
  return running.output();
}

/** Collects diagnostics for a controller that is not ready. The controller reaches the API through kube-proxy. */
export async function describePods(cluster: TalosCluster): Promise<string> {
  const lines = [
    'get pods --all-namespaces -o wide',
    `-n ${NAMESPACE} get events`,
    `-n ${NAMESPACE} logs -l app.kubernetes.io/name=ichor --tail=30 --prefix`,
    '-n kube-system logs -l k8s-app=kube-proxy --tail=10 --prefix',
  ];
  const results = await Promise.all(lines.map((line) => cluster.kubectl(line.split(' '))));
  return results.map(({ stdout, stderr }) => stdout + stderr).join('\n');
}

export async function uninstallChart(cluster: TalosCluster): Promise<void> {
  await helm(cluster, ['uninstall', 'ichor']);
}

function helm(cluster: TalosCluster, args: string[], input = ''): Promise<string> {
  const where = ['--kubeconfig', cluster.kubeconfigFile, '--namespace', NAMESPACE];
  return output('helm', [...args, ...where, '--wait', '--timeout', '8m'], { cwd: ROOT, input });
}

/** Sends SIGKILL to the process of a controller pod. Returns whether it was running. */
export function killPod(name: string): boolean {
  const pid = readdirSync('/proc').find((entry) => {
    try {
      return readFileSync(`/proc/${entry}/environ`, 'utf8').split('\0').includes(`POD_NAME=${name}`);
    } catch {
      // Not a process, or one that has just exited.
      return false;
    }
  });
  return pid !== undefined && process.kill(Number(pid), 'SIGKILL');
}
