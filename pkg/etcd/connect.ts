import { isIP } from 'node:net';
import { checkServerIdentity, createSecureContext } from 'node:tls';
import type { CallOptions, ChannelCredentials, ClientUnaryCall, Metadata, ServiceError } from '@grpc/grpc-js';
import type { KVClient } from '../../proto/generated/etcd/kv.ts';
import { type Destination, joinAddress, parseProxy, tunnel } from '../net/index.ts';
import { type Certificate, type CertificateAndKey, toPkcs8, trusting } from '../pki/index.ts';

/** The client port of one etcd member. */
export interface EtcdEndpoint {
  readonly host: string;
  /** The client port of etcd. Default 2379. */
  readonly port?: number | undefined;
  /** The name that the member's certificate must have. Default: `host`. */
  readonly verifyName?: string | undefined;
  /** URL of an HTTP, HTTPS or SOCKS5 proxy. */
  readonly proxy?: string | undefined;
  readonly trust: readonly Certificate[];
  /** A client certificate issued by the etcd CA. */
  readonly credentials: CertificateAndKey;
}

/** The maximum size of a reply. */
export const MAX_MESSAGE_BYTES = 32 * 1024 * 1024;

/** How long a proxy may take to open a tunnel and carry the TLS handshake. */
const TUNNEL_MS = 5_000;

/** Formats the endpoint as `host:port`. */
export function addressOf({ host, port = 2379 }: EtcdEndpoint): string {
  return `${isIP(host) === 6 ? `[${host}]` : host}:${port}`;
}

/** Loads grpc-js on demand. In the built program, a dynamically imported CommonJS module has only a default export. */
async function loadGrpc(): Promise<typeof import('@grpc/grpc-js')> {
  return (await import('@grpc/grpc-js')).default;
}

/** Creates a gRPC client for one etcd member. The caller must close it. */
export async function connect(endpoint: EtcdEndpoint): Promise<KVClient> {
  const { host, port = 2379, proxy, verifyName = host, trust, credentials } = endpoint;
  const { ChannelCredentials } = await loadGrpc();
  const { KVClient } = await import('../../proto/generated/etcd/kv.ts');
  const context = createSecureContext({
    ...trusting(trust),
    key: toPkcs8(credentials.key).expose(),
    cert: credentials.certificate.pem,
  });
  const tls = ChannelCredentials.createFromSecureContext(context, {
    checkServerIdentity: (_name, served) => checkServerIdentity(verifyName, served),
  });
  const hop = parseProxy(proxy);
  if (hop !== undefined) tunnelFirst(tls, { host, port, proxy });
  return new KVClient(joinAddress(hop ?? { host, port }), tls, {
    'grpc.default_authority': addressOf(endpoint),
    'grpc.max_receive_message_length': MAX_MESSAGE_BYTES,
    'grpc.enable_http_proxy': 0,
    // TLS does not allow an IP address as the server name. The certificate is still verified.
    'grpc.ssl_target_name_override': isIP(host) === 0 ? host : 'etcd',
  });
}

/**
 * Makes the credentials of a channel to a proxy ask for a tunnel before each handshake. The proxy support of grpc-js
 * lacks SOCKS, HTTPS and a proxy for each cluster.
 */
function tunnelFirst(tls: ChannelCredentials, destination: Destination): void {
  const createConnector = tls._createSecureConnector.bind(tls);
  tls._createSecureConnector = (...parameters) => {
    const connector = createConnector(...parameters);
    const handshake = connector.connect.bind(connector);
    connector.connect = async (socket) => {
      socket.on('error', () => undefined);
      // Closing the channel would not close a socket that is still waiting.
      const timer = setTimeout(() => socket.destroy(), TUNNEL_MS);
      try {
        return await handshake(await tunnel(socket, destination));
      } catch (error) {
        socket.destroy();
        throw error;
      } finally {
        clearTimeout(timer);
      }
    };
    return connector;
  };
}

type Start<Reply> = (
  metadata: Metadata,
  options: Partial<CallOptions>,
  done: (error: ServiceError | null, reply: Reply) => void,
) => ClientUnaryCall;

/** One unary call as a promise. */
export async function call<Reply>(start: Start<Reply>, deadlineMs: number, signal?: AbortSignal): Promise<Reply> {
  const { Metadata } = await loadGrpc();
  signal?.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<Reply>();
  const started = start(new Metadata(), { deadline: Date.now() + deadlineMs }, (error, reply) =>
    error ? reject(error) : resolve(reply),
  );
  const cancel = (): void => started.cancel();
  signal?.addEventListener('abort', cancel);
  try {
    return await promise;
  } finally {
    signal?.removeEventListener('abort', cancel);
  }
}
