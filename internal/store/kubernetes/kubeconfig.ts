import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { delimiter, dirname, join, resolve } from 'node:path';
import { getCACertificates } from 'node:tls';
import type { Cluster, KubeConfig } from '@kubernetes/client-node';
import { homeDirectory, readLimited, readProblem } from '../../../pkg/files/index.ts';
import {
  fromKubeconfig,
  type KubeClientOptions,
  KubeconfigError,
  type KubeconfigOptions,
  restoreTokenFiles,
} from '../../../pkg/kube/index.ts';
import { withPluginPath } from '../../../pkg/kube/transport/kubeconfig.ts';
import { scanCertificatesInUse } from '../../../pkg/pki/index.ts';
import {
  decodeText,
  isMapping,
  mapYamlError,
  parseDocuments,
  parseYaml,
  plainValue,
  refuseEncrypted,
  YAML_LIMITS,
} from '../../../pkg/yaml/index.ts';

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
  for (const file of files) append(config, await readInto(new library.KubeConfig(), file));
  if (source.context !== undefined) config.setCurrentContext(source.context);

  const where = files.join(delimiter) || "the pod's service account";
  const cluster = config.getCurrentCluster();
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

/** The content of a file, as JSON. As with kubectl, an empty file has no entries, and only the first document counts. */
async function readJson(file: string): Promise<string> {
  const bytes = await readLimited(file, YAML_LIMITS.bytes).catch((error: unknown) => {
    throw new KubeconfigError(file, readProblem(error));
  });
  const root = mapYamlError(
    () => {
      const text = decodeText(bytes);
      refuseEncrypted(text);
      const [first, second] = parseDocuments(text);
      return (second === undefined ? parseYaml(text) : plainValue(first)) ?? {};
    },
    ({ message }) => new KubeconfigError(file, message),
  );
  if (!isMapping(root)) throw new KubeconfigError(file, 'not a valid kubeconfig');
  // Only a talosconfig has `context` at its top level.
  if ('context' in root && !('clusters' in root))
    throw new KubeconfigError(file, 'is a talosconfig; expected the file that kubectl uses, such as ~/.kube/config');
  return JSON.stringify(root);
}

async function readInto(config: KubeConfig, file: string): Promise<KubeConfig> {
  const json = await readJson(file);
  try {
    config.loadFromString(json, { onInvalidEntry: 'filter' });
    config.makePathsAbsolute(dirname(file));
    restoreTokenFiles(config, json, dirname(file));
    config.users = config.users.map((user) => ({
      ...user,
      exec: user.exec && withPluginPath(user.exec, dirname(file)),
    }));
    return config;
  } catch {
    // The library's message may quote the file, and with it a private key.
    throw new KubeconfigError(file, 'not a valid kubeconfig');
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
