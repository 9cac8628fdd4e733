import type { Clock } from '../../pkg/clock/index.ts';
import { createKubeClient, fromKubeconfig, isKubeError, type KubeClient } from '../../pkg/kube/index.ts';
import { readApiServerPort } from '../../pkg/machineconfig/index.ts';
import { type Address, splitAddress } from '../../pkg/net/index.ts';
import {
  APID_PORT,
  createTalosMachine,
  type Identity,
  isTalosError,
  type TalosMachine,
} from '../../pkg/talos/index.ts';

/** A node's name and address. */
export interface Place {
  readonly name: string;
  readonly address: string;
}

/**
 * Connections that survive a rotation. Talos credentials come from the current talosconfig, and each API server's
 * kubeconfig comes from its own node. If credentials are rejected, they are reloaded and the call is retried once.
 */
export interface Connections extends Disposable {
  readonly proxyFor: ProxyFor;
  talos<T>(machine: Place, work: (client: TalosMachine) => Promise<T>): Promise<T>;
  kube<T>(machine: Place, work: (client: KubeClient) => Promise<T>): Promise<T>;
}

/** Reads the cluster's current talosconfig context, which changes at every hand-off. */
export type ReadContext = () => Promise<Identity & { readonly endpoints: readonly string[] }>;

/** The URL of the proxy for a kube-apiserver (`kubernetes`), or for any other port of a node (`talos`). */
export type ProxyFor = (api: 'talos' | 'kubernetes', target: Address) => string | undefined;

/** Creates the connections lazily, on first use. */
export function createConnections(readContext: ReadContext, clock: Clock, proxyFor: ProxyFor): Connections {
  const machines = new Map<string, TalosMachine>();
  const servers = new Map<string, KubeClient>();

  async function talosOf({ name, address }: Place): Promise<TalosMachine> {
    const known = machines.get(address);
    if (known !== undefined) return known;
    const proxy = proxyFor('talos', splitAddress(address, APID_PORT));
    const client = createTalosMachine({ name, address, proxy, ...(await identityOf(readContext)) });
    machines.set(address, client);
    return client;
  }

  async function talos<T>(machine: Place, work: (client: TalosMachine) => Promise<T>): Promise<T> {
    const client = await talosOf(machine);
    try {
      return await work(client);
    } catch (error) {
      if (isTalosError(error, 'unreachable', 'timeout', 'interrupted')) client.reconnect();
      if (!isTalosError(error, 'untrusted-server', 'untrusted-client')) throw error;
      client.use(await identityOf(readContext));
      return work(client);
    }
  }

  async function kubeOf(machine: Place): Promise<KubeClient> {
    const known = servers.get(machine.address);
    if (known !== undefined) return known;
    const [text, { config }] = await talos(machine, (client) =>
      Promise.all([client.kubeconfig(), client.configuration('active')]),
    );
    const host = machine.address.includes(':') ? `[${machine.address}]` : machine.address;
    const port = readApiServerPort(config.expose(), `the configuration of ${machine.name}`);
    const options = await fromKubeconfig(text.expose(), {
      server: `https://${host}:${port}`,
      where: `the kubeconfig of ${machine.name}`,
    });
    const proxy = proxyFor('kubernetes', { host: machine.address, port });
    const client = createKubeClient({ ...options, proxy, clock });
    servers.set(machine.address, client);
    return client;
  }

  return {
    proxyFor,
    talos,
    async kube(machine, work) {
      const client = await kubeOf(machine);
      try {
        return await work(client);
      } catch (error) {
        if (!isKubeError(error, 'untrusted-server', 'untrusted-client', 'unauthorized')) throw error;
        client.close();
        servers.delete(machine.address);
        return work(await kubeOf(machine));
      }
    },
    [Symbol.dispose]() {
      for (const client of machines.values()) client.close();
      for (const client of servers.values()) client.close();
    },
  };
}

async function identityOf(readContext: ReadContext): Promise<Identity> {
  const { trust, credentials } = await readContext();
  return { trust, credentials };
}
