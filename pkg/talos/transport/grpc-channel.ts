import type { Socket } from 'node:net';
import { CallCredentials, ChannelCredentials, type ChannelOptions, Client, experimental } from '@grpc/grpc-js';
import type { Address } from '../../net/index.ts';

/** The maximum size of a request or a reply. It equals Talos's own limit (`constants.GRPCMaxMessageSize`). */
export const MAX_MESSAGE_BYTES = 32 * 1024 * 1024;

const SCHEME = 'ichor';
const ADDRESS_OPTION = 'ichor.address';

const OPTIONS: ChannelOptions = {
  // Turn off all gRPC retries, including transparent ones, because a reboot must never be sent twice.
  'grpc.enable_retries': 0,
  'grpc.use_local_subchannel_pool': 1,
  // Ichor handles proxies itself, because grpc-js lacks HTTPS_PROXY, SOCKS and a proxy per cluster.
  'grpc.enable_http_proxy': 0,
  'grpc.enable_channelz': 0,
  'grpc.max_receive_message_length': MAX_MESSAGE_BYTES,
  // Keepalive pings detect a node that lost power, which does not close its connections.
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
  'grpc.primary_user_agent': 'ichor',
  // Node.js renews the window when half of it is used, so this fills 100 Mbit/s at 80 ms. With more, a ping could wait
  // behind a snapshot in a slow proxy for longer than its timeout.
  'grpc-node.flow_control_window': 2 * 1024 * 1024,
};

/**
 * A grpc-js client that connects to `address` and lets `secure` do the TLS handshake.
 * `signal` destroys its socket, even while the TCP connection is pending.
 */
export function createGrpcClient(
  address: Address,
  secure: (socket: Socket) => Promise<Socket>,
  signal: AbortSignal,
): Client {
  const target = {
    ...address,
    // grpc-js may still dial after the channel is closed. A socket created with an already aborted signal connects
    // anyway and is never destroyed, so give it a new signal that aborts right afterwards.
    get signal(): AbortSignal {
      return signal.aborted ? AbortSignal.timeout(0) : signal;
    },
  };
  const options = { ...OPTIONS, [ADDRESS_OPTION]: target };
  return new Client(`${SCHEME}:talos`, new HandshakeCredentials(secure), options);
}

/**
 * Channel credentials that let Ichor do the TLS handshake itself. Those of grpc-js hide the served certificate and the
 * TLS alert, which show which CAs a node uses and trusts during a rotation.
 */
class HandshakeCredentials extends ChannelCredentials {
  readonly #secure: (socket: Socket) => Promise<Socket>;

  constructor(secure: (socket: Socket) => Promise<Socket>) {
    super();
    this.#secure = secure;
  }

  _isSecure(): boolean {
    return true;
  }

  _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector(): experimental.SecureConnector {
    return {
      connect: async (socket) => ({ socket: await this.#secure(socket), secure: true }),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => undefined,
    };
  }
}

/**
 * A gRPC resolver that returns the address in the channel options, with an abort signal that grpc-js passes on to
 * `net.connect`. Closing a channel doesn't cancel a pending connect, so without that signal each firewalled node would
 * hold a socket for two minutes.
 */
class FixedResolver implements experimental.Resolver {
  #listener: experimental.ResolverListener | undefined;
  readonly #address: Address;

  constructor(_target: experimental.GrpcUri, listener: experimental.ResolverListener, options: ChannelOptions) {
    this.#listener = listener;
    this.#address = options[ADDRESS_OPTION];
  }

  static getDefaultAuthority(): string {
    return 'talos';
  }

  updateResolution(): void {
    process.nextTick(() => {
      const listener = this.#listener;
      this.#listener = undefined;
      listener?.(experimental.statusOrFromValue([{ addresses: [this.#address] }]), {}, null, '');
    });
  }

  destroy(): void {
    this.#listener = undefined;
  }
}

experimental.registerResolver(SCHEME, FixedResolver);
