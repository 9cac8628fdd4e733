import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import type { KubeClient } from '../../pkg/kube/index.ts';
import { tokenFor } from '../real/ui/kubernetes.ts';
import { ensureTools } from '../tools/tools.ts';
import { ensurePackagedImages } from './build/images.ts';
import { succeeded } from './clients.ts';
import { type TalosCluster, talosCluster } from './cluster.ts';
import { KUBE_PROXY_PATCH } from './kube-proxy.ts';
import { RIG_TOOLS } from './parts.ts';
import { waitFor } from './wait.ts';

const VERSIONS = { vault: '2.0.1', traefik: '3.7.1', prometheus: '2.34.0' };

/** Where the workloads of `real-applications.yaml` and `prometheus-stack.yaml` listen on the last node. */
const PORTS = {
  vault: 8200,
  traefik: 8000,
  'traefik-file': 8001,
  'traefik-empty': 8002,
  prometheus: 9090,
  caching: 9191,
  rereading: 9192,
  second: 9193,
  sidecar: 9194,
};

const DEPLOYMENTS = ['traefik', 'prometheus', 'caching'];

export async function applicationImages(): Promise<string[]> {
  await ensureTools(RIG_TOOLS);
  return [await ensurePackagedImages(VERSIONS)];
}

/** Starts a control plane and by default a worker, with kube-proxy and the images of the applications. */
export async function clusterForApplications(name: string, workers = 1): Promise<TalosCluster> {
  const images = await applicationImages();
  return talosCluster({ name, controlPlanes: 1, workers, images, patches: { controlPlane: [KUBE_PROXY_PATCH] } });
}

/** Without a worker, the applications run on the control plane. */
function placementIn({ machines }: TalosCluster): object {
  return machines.length > 1
    ? {}
    : { tolerations: [{ key: 'node-role.kubernetes.io/control-plane', operator: 'Exists' }] };
}

/** Applies the named workloads, and the objects that all of them share. */
async function applyManifests(cluster: TalosCluster, names: readonly string[]): Promise<void> {
  const files = ['real-applications.yaml', 'prometheus-stack.yaml', 'traefik-volumes.yaml'];
  const texts = await Promise.all(files.map((file) => readFile(join(import.meta.dirname, file), 'utf8')));
  const input = texts
    .flatMap((text) => parseAllDocuments(text).map((document) => document.toJS()))
    .filter(({ apiVersion, metadata }) => apiVersion !== 'apps/v1' || names.includes(metadata.name))
    .map((object) => {
      if (object.apiVersion === 'apps/v1') Object.assign(object.spec.template.spec, placementIn(cluster));
      return JSON.stringify(object);
    })
    .join('\n');
  succeeded('apply', await cluster.kubectl(['apply', '-f', '-'], { input }));
}

/** Installs Prometheus with its database in an emptyDir, and waits until it is ready. */
export async function installPrometheusStack(cluster: TalosCluster): Promise<void> {
  await applyManifests(cluster, ['prometheus-main']);
  await waitFor('Prometheus', 300_000, () => call(cluster, 'prometheus', '/-/ready'), 2_000);
}

/** Installs one Traefik that writes a file into its emptyDir and one that does not, and waits until both route. */
export async function installTraefiks(cluster: TalosCluster): Promise<void> {
  const names = ['traefik-file', 'traefik-empty'] as const;
  await applyManifests(cluster, names);
  await publish(cluster, 'before');
  for (const name of names) await waitFor(name, 300_000, () => call(cluster, name, '/before'), 2_000);
}

/** Installs a pod that writes one file into an emptyDir after its init container, and waits until it has. */
export async function installWriter(cluster: TalosCluster): Promise<void> {
  await applyManifests(cluster, ['writer']);
  const ready = ['-n', 'apps', 'get', 'deployment/writer', '-o=jsonpath={.status.readyReplicas}'];
  await waitFor('the writer', 300_000, async () => succeeded('get', await cluster.kubectl(ready)) === '1', 2_000);
}

/** Installs the applications that Ichor can restart, and waits until Traefik and Prometheus answer. */
export async function installDeployments(cluster: TalosCluster): Promise<void> {
  await applyManifests(cluster, DEPLOYMENTS);
  await untilServing(cluster);
}

/** Publishes a pod named `before`, and waits until Traefik routes to it and Prometheus is ready. */
export async function untilServing(cluster: TalosCluster): Promise<void> {
  await publish(cluster, 'before');
  await waitFor('Traefik', 300_000, () => call(cluster, 'traefik', '/before'), 2_000);
  await waitFor('Prometheus', 300_000, () => call(cluster, 'prometheus', '/-/ready'), 2_000);
}

/** Installs every workload of `real-applications.yaml`. */
export async function installApplications(cluster: TalosCluster): Promise<void> {
  await applyManifests(cluster, [...DEPLOYMENTS, 'rereading']);
  await installVault(cluster);
}

/** Installs Vault, and enables its Kubernetes auth with the token and `ca.crt` of its pod. */
export async function installVault(cluster: TalosCluster): Promise<void> {
  await applyManifests(cluster, ['vault']);
  await waitFor('Vault', 600_000, () => writeVault(cluster, 'sys/auth/kubernetes', { type: 'kubernetes' }), 2_000);
  await writeVault(cluster, 'auth/kubernetes/config', { kubernetes_host: 'https://10.96.0.1' });
  await writeVault(cluster, 'auth/kubernetes/role/client', {
    bound_service_account_names: 'client',
    bound_service_account_namespaces: 'apps',
    token_type: 'batch',
  });
}

/** The body of an application's answer. Rejects unless the request succeeds. */
export async function call(
  cluster: TalosCluster,
  name: keyof typeof PORTS,
  path: string,
  request: RequestInit = {},
): Promise<string> {
  const url = `http://${cluster.machines.at(-1).address}:${PORTS[name]}${path}`;
  const response = await fetch(url, { ...request, signal: AbortSignal.timeout(20_000) });
  const body = await response.text();
  if (!response.ok) throw new Error(`${name} answered ${response.status}: ${body}`);
  return body;
}

/** How many of a client's requests to the Kubernetes API have succeeded since it started. */
export async function successesOf(cluster: TalosCluster, name: keyof typeof PORTS): Promise<number> {
  const { requests, failures } = JSON.parse(await call(cluster, name, '/stats'));
  return requests - failures;
}

function writeVault(cluster: TalosCluster, path: string, data: object): Promise<string> {
  const request = { method: 'POST', headers: { 'x-vault-token': 'root' }, body: JSON.stringify(data) };
  return call(cluster, 'vault', `/v1/${path}`, request);
}

/** Whether Vault accepts a new service-account token, which it sends to the API server for review. */
export async function logsInToVault(cluster: TalosCluster, client: KubeClient): Promise<boolean> {
  const jwt = await tokenFor(client, { namespace: 'apps', name: 'client' });
  return writeVault(cluster, 'auth/kubernetes/login', { role: 'client', jwt }).then(
    () => true,
    () => false,
  );
}

/** Creates a pod that answers with `name`, and an Ingress for it at `/name`. */
export async function publish(cluster: TalosCluster, name: string): Promise<void> {
  for (const line of [
    `run ${name} --image=ichor/web:1 --env=POD=${name} --port=8080 --expose --overrides=${JSON.stringify({ spec: placementIn(cluster) })}`,
    `create ingress ${name} --rule=/${name}=${name}:8080`,
  ])
    succeeded(line, await cluster.kubectl(['-n', 'default', ...line.split(' ')]));
}
