import {
  type CallOptions,
  fromKubeconfig,
  isKubeError,
  type KubeClient,
  mayI,
  readApiServerHealth,
  whoAmI,
} from '../../../pkg/kube/index.ts';
import { readApiServerPort } from '../../../pkg/machineconfig/index.ts';
import { joinAddress } from '../../../pkg/net/index.ts';
import {
  type Connections,
  isNoRoute,
  type KubeAddress,
  type ListedMachine,
  type MachineRef,
  type Session,
  userEndpoint,
} from '../../engine/index.ts';
import { OperationError } from '../error.ts';
import type { AdminCredentials } from './credentials.ts';
import { type RetryOptions, retryHandoff } from './retry.ts';

/** Options for verifying new credentials. */
export interface VerifyOptions extends RetryOptions {
  readonly connections: Connections;
  readonly controlPlanes: readonly Pick<ListedMachine, 'name' | 'address'>[];
  /** Where the user reaches the API. Default: the server in the new kubeconfig. */
  readonly endpoint?: KubeAddress | undefined;
  /** A fallback Kubernetes API address, if `error` suggests that this host has no route to the node's API server. */
  detour?(machine: MachineRef, error: unknown): Promise<KubeAddress | undefined>;
}

/**
 * Verifies the new credentials over new connections, as the user will use them. It calls the Talos API and the API
 * server (at its configured port) of every control plane, and the server in the kubeconfig. Only verified credentials
 * are handed off.
 *
 * @returns one line for each check
 */
export async function verifyCredentials(credentials: AdminCredentials, options: VerifyOptions): Promise<string[]> {
  const tried: string[] = [];
  const servers = new Map<MachineRef, string>();
  for (const machine of options.controlPlanes) {
    const { name, address } = machine;
    const { tag, port } = await retryHandoff(() => askTalos(credentials, machine, options), options, name);
    tried.push(`talosconfig: ${name} (${address}) answered, Talos ${tag}`);
    servers.set(machine, `https://${joinAddress({ host: address, port })}`);
  }
  for (const [machine, server] of servers) {
    const found = await retryHandoff(() => askNode(credentials, { machine, server }, options), options, machine.name);
    tried.push(`kubeconfig: ${machine.name} ${found}`);
  }
  const found = await retryHandoff(() => askEndpoint(credentials, options), options);
  return [...tried, `kubeconfig: the Kubernetes endpoint ${found}`];
}

async function askNode(
  credentials: AdminCredentials,
  { machine, server }: { readonly machine: MachineRef; readonly server: string },
  options: VerifyOptions,
): Promise<string> {
  try {
    return await askKubernetes(credentials, { server }, options);
  } catch (error) {
    const detour = await options.detour?.(machine, error);
    if (detour === undefined) throw error;
    return `did not answer directly; the API ${await askKubernetes(credentials, detour, options)}`;
  }
}

/**
 * Tests the new kubeconfig at the cluster's endpoint. If this host has no route to it, that is reported but does not
 * block the hand-off, because the control planes have already accepted the kubeconfig.
 */
async function askEndpoint(credentials: AdminCredentials, options: VerifyOptions): Promise<string> {
  try {
    return await askKubernetes(credentials, options.endpoint, options);
  } catch (error) {
    if (!isKubeError(error) || !isNoRoute(error)) throw error;
    return `(${error.server}) was not verified: ${error.found}`;
  }
}

async function askTalos(
  { talos }: AdminCredentials,
  machine: Pick<ListedMachine, 'name' | 'address'>,
  { connections, signal }: VerifyOptions,
): Promise<{ readonly tag: string; readonly port: number }> {
  // Use a new client, because an existing connection does not repeat the TLS handshake.
  const client = connections.talos({
    name: machine.name,
    address: machine.address,
    trust: talos.trust,
    credentials: talos.credentials,
  });
  try {
    const options = signal === undefined ? {} : { signal };
    const { tag } = await client.version({ ...options, fresh: true });
    const { config } = await client.configuration('active', options);
    return { tag, port: readApiServerPort(config.expose(), `the configuration of ${machine.name}`) };
  } finally {
    client.close();
  }
}

async function askKubernetes(
  { kubeconfig }: AdminCredentials,
  address: KubeAddress | undefined,
  { connections, clock, signal }: VerifyOptions,
): Promise<string> {
  const options = { ...(await fromKubeconfig(kubeconfig.expose(), { where: 'the new kubeconfig' })), ...address };
  const client = connections.kube({ ...options, clock });
  try {
    return `(${options.server}) accepted it as ${await administrator(client, { fresh: true, signal })}`;
  } finally {
    client.close();
  }
}

/** The identity that the API server assigns to the client. Errors: `unreachable` if it is not an administrator. */
async function administrator(client: KubeClient, options: CallOptions): Promise<string> {
  const refusal = (found: string): OperationError =>
    new OperationError(
      'unreachable',
      `${client.server} ${found}`,
      'The rotation keeps waiting. Your credentials were not changed.',
    );
  try {
    const { user, groups } = await whoAmI(client, options);
    if (groups.includes('system:masters')) return user;
    throw refusal(
      `authenticated the new kubeconfig as ${user} in ${groups.join(', ') || 'no group'}; expected the group system:masters`,
    );
  } catch (error) {
    if (!isKubeError(error, 'discovery', 'not-found')) throw error;
    // Before Kubernetes 1.28 there is no SelfSubjectReview, so check for full access instead.
    if ((await mayI(client, { verb: '*', group: '*', resource: '*' }, options)).allowed) return 'an administrator';
    throw refusal('does not give the new kubeconfig administrator rights');
  }
}

/** Options for verifying credentials through the same connections and API addresses that `session` uses. */
export function routesOf(session: Session): Pick<VerifyOptions, 'connections' | 'endpoint' | 'detour'> {
  const endpoint = userEndpoint(session.network.access);
  return {
    connections: session.connections,
    endpoint,
    async detour(machine, error) {
      if (!session.mayBeFirewalled(machine, error)) return undefined;
      return session.anyKube(session.network.controlPlanes(), async (client) => {
        await readApiServerHealth(client);
        return client.server === endpoint?.server ? endpoint : { server: client.server, serverName: 'kubernetes' };
      });
    },
  };
}
