import { X509Certificate } from 'node:crypto';
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { folderOf } from '../support/folder.ts';
import { succeeded } from '../talos/clients.ts';
import type { TalosCluster } from '../talos/cluster.ts';
import { regenerateConfiguration } from '../talos/configuration.ts';
import { waitFor } from '../talos/wait.ts';

/** Runs an ichor command on the cluster directory, and fails unless it exits with 0. */
export type Ichor = (line: string) => Promise<string>;

/**
 * Destroys every control plane with its etcd, and follows docs/guides/disaster-recovery.md until the Kubernetes API is
 * back. The workers keep running.
 */
export async function recoverFromBackup(cluster: TalosCluster, ichor: Ichor, backup: string) {
  for (const plane of cluster.controlPlanes) await plane.powerOff();
  // These files hold keys, so they stay out of the cluster directory, which the tests scan for keys.
  await using folder = await folderOf({});
  const snapshot = join(folder.path, 'restore.db');
  await recoverFromSnapshot(cluster, ichor, snapshot, await ichor(`etcd backup decrypt ${backup} --to ${snapshot}`));
}

/** The same from step 3 on, for control planes that are off. `said` is the output of `etcd backup decrypt`. */
export async function recoverFromSnapshot(cluster: TalosCluster, ichor: Ichor, snapshot: string, said: string) {
  await using folder = await folderOf({});
  const [current, patch] = [join(folder.path, 'current.yaml'), `${snapshot}.patch.yaml`];
  await ichor(`cluster bundle-export --format talosctl --to ${current}`);
  await copyFile(current, cluster.secretsFile);
  const generated = await regenerateConfiguration(cluster.directory, [patch]);
  const config = said.includes('join-config') ? join(folder.path, 'join.yaml') : generated;
  if (config !== generated) await ichor(`operation join-config --from ${generated} --to ${config}`);
  for (const plane of cluster.controlPlanes) await plane.replace(config);
  const bootstrap = async () =>
    succeeded('talosctl bootstrap', await cluster.talosctl(['bootstrap', '--recover-from', snapshot])) !== undefined;
  await waitFor('Talos to accept the snapshot', 300_000, bootstrap, 2_000);
  const isReady = async () => (await cluster.kubectl(['get', '--raw', '/readyz'])).stdout === 'ok';
  await waitFor('the Kubernetes API', 600_000, isReady, 1_000);
}

/** The SHA-256 of each CA in extension-apiserver-authentication. */
export async function publishedCas(cluster: TalosCluster): Promise<string[]> {
  const get = ['-n', 'kube-system', 'get', 'configmap', 'extension-apiserver-authentication', '-o', 'json'];
  const { data } = JSON.parse(succeeded('kubectl get', await cluster.kubectl(get)));
  const pems = `${data['client-ca-file']}${data['requestheader-client-ca-file']}`;
  return [...pems.matchAll(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g)].map(
    ([pem]) => new X509Certificate(pem).fingerprint256,
  );
}

/** The data of every Secret by `namespace/name`, except the bootstrap tokens. */
export async function readSecrets(cluster: TalosCluster): Promise<Record<string, unknown>> {
  const get = ['get', 'secrets', '-A', '--field-selector', 'type!=bootstrap.kubernetes.io/token', '-o', 'json'];
  const { items } = JSON.parse(succeeded('kubectl get secrets', await cluster.kubectl(get)));
  return Object.fromEntries(items.map(({ metadata, data }) => [`${metadata.namespace}/${metadata.name}`, data]));
}

/** The Secrets that a test created. */
export async function ownersSecrets(cluster: TalosCluster): Promise<unknown[]> {
  return Object.entries(await readSecrets(cluster)).filter(([name]) => name.startsWith('default/'));
}
