import { join } from 'node:path';
import { run } from '../support/run.ts';
import { ensureTools } from '../tools/tools.ts';
import { ensureAddOnImages } from './build/images.ts';
import { succeeded } from './clients.ts';
import { type ClusterOptions, type TalosCluster, talosCluster } from './cluster.ts';
import { namespaceName } from './host/network.ts';
import { KUBE_PROXY_PATCH } from './kube-proxy.ts';
import { RIG_TOOLS } from './parts.ts';
import { waitFor } from './wait.ts';

const ADD_ONS = ['coredns', 'metrics-server'];
const COREDNS_PATCH = 'apiVersion: v1alpha1\nkind: KubeCoreDNSConfig\nenabled: true\n';

/** Starts a cluster with kube-proxy, Talos's CoreDNS and metrics-server. Builds the last two unless cached. */
export async function clusterWithAddOns(options: ClusterOptions): Promise<TalosCluster> {
  await ensureTools([...RIG_TOOLS, ...ADD_ONS]);
  const patches = { controlPlane: [KUBE_PROXY_PATCH, COREDNS_PATCH] };
  const cluster = await talosCluster({ ...options, images: [await ensureAddOnImages(ADD_ONS)], patches });
  try {
    const manifest = join(import.meta.dirname, 'metrics-server.yaml');
    succeeded('install metrics-server', await cluster.kubectl(['apply', '-f', manifest]));
    await waitFor('cluster DNS', 300_000, () => resolvesService(cluster), 1_000);
    await waitFor('node metrics', 300_000, () => hasNodeMetrics(cluster), 2_000);
    return cluster;
  } catch (error) {
    await cluster[Symbol.asyncDispose]();
    throw error;
  }
}

const LOOKUP = `
  const resolver = new dns.promises.Resolver({ timeout: 2000, tries: 2 });
  resolver.setServers(['10.96.0.10']);
  resolver.resolve4('kubernetes.default.svc.cluster.local').then(([address]) => process.stdout.write(address));`;

/** Whether the DNS Service answers a query from the last node. */
export async function resolvesService({ name, machines }: TalosCluster): Promise<boolean> {
  const namespace = namespaceName(name, machines.at(-1)?.name ?? '');
  return (await run('ip', ['netns', 'exec', namespace, process.execPath, '-e', LOOKUP])).stdout === '10.96.0.1';
}

/** For how many nodes `kubectl top nodes` has figures. */
export async function nodesWithMetrics(cluster: TalosCluster, kubeconfig = cluster.kubeconfigFile): Promise<number> {
  const { stdout } = await cluster.kubectl(['--kubeconfig', kubeconfig, 'top', 'nodes', '--request-timeout=5s']);
  return stdout.match(/^\S+ +\d+m /gm)?.length ?? 0;
}

/** Whether `kubectl top nodes` has figures for every node. */
export async function hasNodeMetrics(cluster: TalosCluster, kubeconfig = cluster.kubeconfigFile): Promise<boolean> {
  return (await nodesWithMetrics(cluster, kubeconfig)) === cluster.machines.length;
}
