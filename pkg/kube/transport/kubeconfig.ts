import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { type Clock, createSystemClock } from '../../clock/index.ts';
import { type Certificate, certificatesInUse, checkChainOrder, clientKeyInUse, Secret } from '../../pki/index.ts';
import { isMapping, listAt, mapYamlError, parseYaml } from '../../yaml/index.ts';
import type { Credentials, KubeClientOptions } from './client.ts';
import type { ExecConfig, LoginHost, LoginPlugin } from './login-process.ts';
import { pluginCredentials } from './plugin.ts';

/** An unusable kubeconfig. The message names the field and the fix. */
export class KubeconfigError extends Error {
  readonly where: string;

  constructor(where: string, problem: string, cause?: unknown) {
    super(`${where}: ${problem}`, { cause });
    this.name = 'KubeconfigError';
    this.where = where;
  }
}

/** How a kubeconfig is read. */
export interface KubeconfigOptions {
  /** Overrides the server in the file with a node's own address, `https://ip:6443`. */
  readonly server?: string | undefined;
  /** The context to use instead of `current-context`. */
  readonly context?: string | undefined;
  /** Name of the file, for messages; "the kubeconfig" when absent. */
  readonly where?: string | undefined;
  /** The base directory for relative paths. Without it, a kubeconfig that refers to other files is rejected. */
  readonly directory?: string | undefined;
  /** Lets a login plugin prompt the user. */
  readonly loginHost?: LoginHost | undefined;
  readonly clock?: Clock | undefined;
}

interface ClusterEntry {
  readonly server?: string;
  readonly 'certificate-authority-data'?: string;
  readonly 'certificate-authority'?: string;
  readonly 'insecure-skip-tls-verify'?: boolean;
  readonly 'tls-server-name'?: string;
  readonly 'proxy-url'?: string;
}

interface UserEntry {
  readonly 'client-certificate-data'?: string;
  readonly 'client-key-data'?: string;
  readonly 'client-certificate'?: string;
  readonly 'client-key'?: string;
  readonly token?: string;
  readonly tokenFile?: string;
  readonly exec?: ExecConfig;
  readonly 'auth-provider'?: { readonly name?: string };
  readonly username?: string;
  readonly as?: string;
}

interface ContextEntry {
  readonly cluster?: string;
  readonly user?: string;
}

interface Kubeconfig {
  readonly 'current-context'?: string;
  readonly contexts?: readonly { readonly name: string; readonly context?: ContextEntry }[];
  readonly clusters?: readonly { readonly name: string; readonly cluster?: ClusterEntry }[];
  readonly users?: readonly { readonly name: string; readonly user?: UserEntry }[];
}

/**
 * Converts a kubeconfig to options for `createKubeClient`. Every CA in `certificate-authority-data` is trusted: during
 * a rotation, a Talos node issues a kubeconfig with both the old and the new CA.
 *
 * Throws a KubeconfigError for a missing CA, `insecure-skip-tls-verify`, basic authentication or impersonation.
 */
export async function fromKubeconfig(text: string, options: KubeconfigOptions = {}): Promise<KubeClientOptions> {
  const where = options.where ?? 'the kubeconfig';
  const { cluster, user, userName } = select(text, where, options.context);
  const server = options.server ?? cluster.server;
  if (server === undefined) throw new KubeconfigError(where, 'the cluster has no server');
  if (!URL.canParse(server)) throw new KubeconfigError(where, 'the server is not a URL; expected https://HOST:PORT');
  const { context, directory, loginHost: host, clock = createSystemClock() } = options;
  const login = user.exec && { exec: withPluginPath(user.exec, directory), cluster, host, clock };
  return {
    server: new URL(server).origin,
    trust: await readTrust(cluster, where, directory),
    credentials: readCredentials(text, user, { where, userName, context, directory }, login),
    ...(cluster['tls-server-name'] === undefined ? {} : { serverName: cluster['tls-server-name'] }),
    ...(cluster['proxy-url'] ? { proxy: cluster['proxy-url'], proxySource: where } : {}),
  };
}

/**
 * The server of the kubeconfig's cluster entry that has one of these CA fingerprints, preferring the current context.
 * Reads no credentials. Throws a KubeconfigError.
 */
export async function serverOfKubeconfig(
  text: string,
  { where, directory, cas }: { readonly where: string; readonly directory: string; readonly cas: readonly string[] },
): Promise<Pick<KubeClientOptions, 'server' | 'serverName' | 'proxy'> | undefined> {
  const config = readYaml(text, where);
  const current = config.contexts?.find(({ name }) => name === config['current-context'])?.context?.cluster;
  const entries = (config.clusters ?? []).toSorted((a, b) => Number(b.name === current) - Number(a.name === current));
  for (const { cluster } of entries) {
    const url = URL.parse(cluster?.server ?? '');
    if (!cluster || url?.protocol !== 'https:') continue;
    // Skip a cluster entry without a readable CA, because the file may also list unrelated clusters.
    const trust = await readTrust(cluster, where, directory).catch(() => []);
    if (!trust.some(({ fingerprint }) => cas.includes(fingerprint))) continue;
    return { server: url.origin, serverName: cluster['tls-server-name'], proxy: cluster['proxy-url'] || undefined };
  }
  return undefined;
}

/**
 * As in kubectl, a login plugin's command with a slash starts at the kubeconfig's directory. If no such file exists, it
 * starts at the working directory.
 */
export function withPluginPath(exec: ExecConfig, directory: string = '.'): ExecConfig {
  const { command } = exec;
  if (typeof command !== 'string' || !command.includes('/')) return exec;
  return { ...exec, command: resolve(existsSync(resolve(directory, command)) ? directory : '.', command) };
}

function select(text: string, where: string, wanted: string | undefined) {
  const config = readYaml(text, where);
  const contextName = wanted ?? config['current-context'] ?? '';
  const context = named(config.contexts, contextName, { where, what: 'context' }).context ?? {};
  const cluster = named(config.clusters, context.cluster ?? '', { where, what: 'cluster' }).cluster ?? {};
  const userName = context.user ?? '';
  return { cluster, userName, user: named(config.users, userName, { where, what: 'user' }).user ?? {} };
}

function readYaml(text: string, where: string): Kubeconfig {
  const value = mapYamlError(
    () => parseYaml(text),
    ({ message }) => new KubeconfigError(where, message),
  );
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new KubeconfigError(where, 'not a kubeconfig: a mapping with clusters, contexts and users is expected');
  }
  const parts = value as Readonly<Record<string, unknown>>;
  // kubectl writes null where a list is empty.
  const odd = ['clusters', 'contexts', 'users'].find((part) => !Array.isArray(parts[part] ?? []));
  if (odd !== undefined) throw new KubeconfigError(where, `not a kubeconfig: ${odd} is not a list`);
  const sparse = ['clusters', 'contexts', 'users'].find((part) => !listAt(parts, part).every(isMapping));
  if (sparse !== undefined) throw new KubeconfigError(where, `an entry of ${sparse} is not a mapping`);
  return value;
}

function named<T extends { readonly name: string }>(
  entries: readonly T[] | undefined,
  name: string,
  about: { readonly where: string; readonly what: string },
): T {
  const found = entries?.find((entry) => entry.name === name);
  if (found !== undefined) return found;
  const known = entries?.map((entry) => `"${entry.name}"`).join(', ') ?? '';
  throw new KubeconfigError(about.where, `no ${about.what} named "${name}"; it has ${known === '' ? 'none' : known}`);
}

async function readTrust(cluster: ClusterEntry, where: string, directory: string | undefined): Promise<Certificate[]> {
  if (cluster['insecure-skip-tls-verify'] === true) {
    throw new KubeconfigError(where, 'insecure-skip-tls-verify is refused; give the CA as certificate-authority-data');
  }
  const data = cluster['certificate-authority-data'];
  if (data !== undefined) return [...certificatesInUse(decode(data), `${where}, certificate-authority-data`)];
  const path = cluster['certificate-authority'];
  if (path === undefined) throw new KubeconfigError(where, 'the cluster has no certificate-authority-data');
  return [...certificatesInUse(await readNamedFile(path, where, directory), path)];
}

function readCredentials(
  text: string,
  user: UserEntry,
  about: { where: string; userName: string; context: string | undefined; directory: string | undefined },
  login: LoginPlugin | undefined,
): Credentials {
  const { where, userName, directory } = about;
  if (user.username !== undefined) {
    throw new KubeconfigError(
      where,
      `user "${userName}" has a user name and password, which Kubernetes no longer supports`,
    );
  }
  if (user.as !== undefined)
    throw new KubeconfigError(where, `user "${userName}" impersonates "${user.as}"; impersonation is not supported`);
  const provider = user['auth-provider']?.name;
  if (provider === 'gcp' || provider === 'azure') {
    throw new KubeconfigError(
      where,
      `user "${userName}" has the ${provider} auth provider, which Kubernetes no longer supports; use an exec plugin`,
    );
  }
  const elsewhere =
    user.exec ?? user['auth-provider'] ?? user.tokenFile ?? user['client-certificate'] ?? user['client-key'];
  if (elsewhere !== undefined) {
    const needsFolder = user['client-certificate'] ?? user['client-key'] ?? user.tokenFile;
    if (needsFolder !== undefined && directory === undefined) {
      throw new KubeconfigError(
        where,
        `user "${userName}" names the file ${needsFolder}; embed its content in the kubeconfig`,
      );
    }
    return pluginCredentials(text, about, login);
  }
  if (user.token !== undefined) return { kind: 'token', token: Secret.of('bearer-token', user.token) };
  const certificateData = user['client-certificate-data'];
  const keyData = user['client-key-data'];
  if (certificateData === undefined || keyData === undefined) {
    throw new KubeconfigError(
      where,
      `user "${userName}" has no credentials: no certificate with key, no token, no plugin`,
    );
  }
  const [certificate, ...intermediates] = certificatesInUse(
    decode(certificateData),
    `${where}, client-certificate-data`,
  );
  if (certificate === undefined) throw new KubeconfigError(where, `client-certificate-data of "${userName}" is empty`);
  const key = clientKeyInUse(Secret.of('private-key', decode(keyData)), `${where}, client-key-data`);
  checkChainOrder([certificate, ...intermediates], key, `${where}, client-certificate-data`);
  return { kind: 'certificate', certificate, intermediates, key };
}

async function readNamedFile(path: string, where: string, directory: string | undefined): Promise<string> {
  if (directory === undefined)
    throw new KubeconfigError(where, `it names the file ${path}; embed its content in the kubeconfig`);
  try {
    return await readFile(resolve(directory, path), 'utf8');
  } catch (cause) {
    throw new KubeconfigError(where, `cannot read ${path}, which it names`, cause);
  }
}

function decode(base64: string): string {
  return Buffer.from(base64, 'base64').toString('utf8');
}
