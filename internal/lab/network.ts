import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import type { Address } from '../../pkg/net/index.ts';

/** An open port. */
export interface Listener {
  /** Resolves when the port is bound; rejects where it cannot be. */
  readonly ready: Promise<void>;
  /** The port that was bound. */
  port(): number;
  /** Stops accepting connections. The caller must end those that it has accepted. */
  close(): Promise<void>;
}

/** Where a lab's ports are: on the host itself, or behind the lab's proxy. */
export interface LabNetwork {
  /** The URL of the proxy that every client must use, if there is one. */
  readonly proxy?: string;
  /** Opens a port. `accept` may get a paused socket. */
  listen(address: Address, accept: (socket: Socket) => void): Listener;
  close(): Promise<void>;
}

/** Binds each port on the host. */
export const HOST_NETWORK: LabNetwork = {
  listen(address, accept) {
    const server = createServer({ noDelay: true }, accept).listen(address);
    return {
      ready: once(server, 'listening').then(() => undefined),
      port: () => (server.address() as AddressInfo | null)?.port ?? address.port,
      close: () => new Promise((resolve) => server.close(() => resolve())),
    };
  },
  close: () => Promise.resolve(),
};
