import { existsSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { delimiter, dirname, join, resolve } from 'node:path';
import { getCACertificates } from 'node:tls';
import type { Cluster, KubeConfig } from '@kubernetes/client-node';
import { homeDirectory } from '../../../pkg/files/index.ts';
import {
  fromKubeconfig,
  type KubeClientOptions,
  KubeconfigError,
  type KubeconfigOptions,
  restoreTokenFiles,
} from '../../../pkg/kube/index.ts';
import { withPluginPath } from '../../../pkg/kube/transport/kubeconfig.ts';
import { scanCertificatesInUse } from '../../../pkg/pki/index.ts';
import { isMapping, mapYamlError, parseYaml } from '../../../pkg/yaml/index.ts';

/** Selects the management cluster as kubectl does: the flag, `KUBECONFIG`, `~/.kube/config`, then the pod's account. */
export interface KubeconfigSource extends Pick<KubeconfigOptions, 'loginHost' | 'clock'> {
  readonly kubeconfig?: string | undefined;
  readonly context?: string | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly workingDirectory?: string | undefined;
}

export interface LoadedKubeconfig {
  readonly options: KubeClientOptions;
  /** The path in the server's URL. Gateways such as Rancher use one. */
  readonly prefix: string;
  readonly context: string;
  readonly namespace: string;
}

/** The kubeconfig files to read, in order. Empty if there is none. */
export function kubeconfigFiles({ kubeconfig, env, workingDirectory = '.' }: KubeconfigSource): string[] {
  if (kubeconfig !== undefined) return [resolve(workingDirectory, kubeconfig)];
  const listed = (env.KUBECONFIG ?? '').split(delimiter).filter((path) => path !== '');
  const paths = listed.length > 0 ? listed : [join(env.HOME ?? homeDirectory(), '.kube', 'config')];
  return paths.map((path) => resolve(workingDirectory, path)).filter((path) => existsSync(path));
}

/** Reads the server, its CA and the credentials from disk. Throws a KubeconfigError. */
export async function loadKubeconfig(source: KubeconfigSource): Promise<LoadedKubeconfig> {
  const { loginHost, clock } = source;
  const files = kubeconfigFiles(source);
  if (files.length === 0 && source.env.KUBERNETES_SERVICE_HOST === undefined) {
    throw new KubeconfigError('kubeconfig', 'none found. Use --kubeconfig or set KUBECONFIG');
  }
  const library = await import('@kubernetes/client-node');
  const config = new library.KubeConfig();
  if (files.length === 0) config.loadFromCluster();
  for (const file of files) append(config, readInto(new library.KubeConfig(), file));
  if (source.context !== undefined) config.setCurrentContext(source.context);

  const where = files.join(delimiter) || "the pod's service account";
  const cluster = config.getCurrentCluster();
  if (!cluster) for (const file of files) refuseOtherFile(file);
  const url = URL.parse(cluster?.server ?? '');
  if (cluster && url?.protocol !== 'https:') throw new KubeconfigError(where, 'the server must be an https:// URL');
  if (cluster) config.clusters = [{ ...cluster, caData: await trustOf(cluster, where) }];
  return {
    options: await fromKubeconfig(config.exportConfig(), { where, directory: '/', loginHost, clock }),
    prefix: url?.pathname.replace(/\/$/, '') ?? '',
    context: config.currentContext,
    namespace: config.getContextObject(config.currentContext)?.namespace?.trim() ?? 'default',
  };
}

/** The library reads any YAML as a kubeconfig without entries, even a line of base64. */
function refuseOtherFile(file: string): void {
  const root = mapYamlError(
    () => parseYaml(readFileSync(file, 'utf8')),
    ({ message }) => new KubeconfigError(file, message),
  );
  // Only a talosconfig has `context` at its top level.
  if (isMapping(root) && 'context' in root)
    throw new KubeconfigError(file, 'is a talosconfig; expected the file that kubectl uses, such as ~/.kube/config');
}

function readInto(config: KubeConfig, file: string): KubeConfig {
  try {
    config.loadFromFile(file, { onInvalidEntry: 'filter' });
    restoreTokenFiles(config, readFileSync(file, 'utf8'), dirname(file));
    config.users = config.users.map((user) => ({
      ...user,
      exec: user.exec && withPluginPath(user.exec, dirname(file)),
    }));
    return config;
  } catch (error) {
    // Report only the error code, because the parser's message quotes the file, which may hold a private key.
    const { code } = error as NodeJS.ErrnoException;
    throw new KubeconfigError(file, code === undefined ? 'not a valid kubeconfig' : `cannot be read (${code})`);
  }
}

/** The first file to define a name wins, as with kubectl. The library's own merge rejects repeated names. */
function append(config: KubeConfig, other: KubeConfig): void {
  config.clusters.push(...other.clusters);
  config.users.push(...other.users);
  config.contexts.push(...other.contexts);
  config.currentContext ||= other.currentContext;
}

/** The cluster's CAs, or the system's if it names none. As with kubectl, repeated and unusable blocks are skipped. */
async function trustOf({ caData, caFile }: Cluster, where: string): Promise<string> {
  let text = caData && Buffer.from(caData, 'base64').toString('utf8');
  text ||= caFile && (await readFile(caFile, 'utf8').catch(() => ''));
  const { certificates } = scanCertificatesInUse(text ?? `${getCACertificates().join('\n')}\n`);
  if (certificates.length === 0)
    throw new KubeconfigError(where, `cannot read a CA certificate from ${caFile ?? 'certificate-authority-data'}`);
  const unique = new Map(certificates.map(({ fingerprint, pem }) => [fingerprint, pem]));
  return Buffer.from([...unique.values()].join('')).toString('base64');
}
