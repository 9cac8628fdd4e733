import { joinAddress, type ProxySetting, proxyNote, splitAddress } from '../net/index.ts';
import type { Certificate, CertificateAndKey } from '../pki/index.ts';
import { createConfigurationCalls } from './calls/configuration.ts';
import { createEtcdCalls } from './calls/etcd.ts';
import { createEventCalls } from './calls/events.ts';
import { createFileCalls } from './calls/files.ts';
import { createIdentityCalls } from './calls/identity.ts';
import { createLogCalls } from './calls/logs.ts';
import { createResourceCalls } from './calls/resources.ts';
import { createServiceCalls } from './calls/services.ts';
import { createSystemCalls } from './calls/system.ts';
import { APID_PORT } from './endpoint.ts';
import { createInvoker } from './invoke.ts';
import type { Deadlines, Identity, TalosMachine } from './machine.ts';
import { createChannel } from './transport/channel.ts';
import { type Connection, openConnection } from './transport/connection.ts';
import { verifyNode } from './verify-node.ts';

const DEADLINES: Deadlines = { readMs: 10_000, changeMs: 30_000, streamMs: 120_000, watchMs: 600_000 };

export interface TalosMachineOptions extends ProxySetting {
  /** The node's name, as shown in messages. */
  readonly name: string;
  /**
   * IP address or host name, with an optional port. The served certificate must list it, unless `servername` is set.
   */
  readonly address: string;
  /** The port of the Talos API. Default 50000. */
  readonly port?: number;
  readonly servername?: string;
  /** Address of the node that the apid at `address` forwards every call to, like `talosctl --nodes`. */
  readonly node?: string | undefined;
  /** Check on every new connection, before any other call, that the node's Kubernetes name is `name`. */
  readonly verifyName?: boolean | undefined;
  /** The CAs trusted to sign the node's certificate. During a rotation, both the old and the new CA. */
  readonly trust: readonly Certificate[];
  /** Our client certificate; its Organization holds the roles. */
  readonly credentials: CertificateAndKey;
  /** Called with a name for the server when a call begins. The result is disposed of when the call ends. */
  readonly onCall?: ((peer: string) => Disposable | undefined) | undefined;
  readonly deadlines?: Partial<Deadlines>;
  /** Returns this host's time in ms since the epoch, to compare with the node's in `time()`. Default `Date.now`. */
  readonly now?: () => number;
}

/** Creates a Talos API client for one node. It connects on the first call. The caller must close it. */
export function createTalosMachine(options: TalosMachineOptions): TalosMachine {
  const { name, node, proxy, servername } = options;
  const { host, port } = splitAddress(options.address, options.port ?? APID_PORT);
  const ended = new AbortController();
  const endpoint = { host, port, proxy, ...(servername !== undefined && { servername }) };
  async function open(identity: Identity, signal: AbortSignal): Promise<Connection> {
    const connection = await openConnection(endpoint, identity, signal);
    if (options.verifyName === true) await verifyNode(connection, { name, node }, signal);
    return connection;
  }
  const channel = createChannel(open, { trust: options.trust, credentials: options.credentials });
  const where = `${node === undefined ? '' : `${node} through `}${joinAddress(endpoint)}`;
  const invoker = createInvoker(
    { name, where, node, proxyNote: proxyNote(options) },
    channel,
    ended.signal,
    options.onCall,
  );
  const deadlines = { ...DEADLINES, ...options.deadlines };
  const context = { invoker, deadlines, now: options.now ?? Date.now };
  const resources = createResourceCalls(context);
  const files = createFileCalls(context);
  return {
    name: options.name,
    address: options.address,
    port,
    ...createSystemCalls(context, { resources, files }),
    ...createConfigurationCalls(context),
    ...createServiceCalls(context),
    etcd: createEtcdCalls(context),
    ...resources,
    ...createIdentityCalls(context),
    ...files,
    logs: createLogCalls(context),
    ...createEventCalls(context),
    use: (identity) => channel.use(identity),
    reconnect: () => channel.reconnect(),
    close() {
      ended.abort();
      channel.reconnect();
    },
  };
}
