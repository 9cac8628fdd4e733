import type { Server, Socket } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { dial } from '../../pkg/net/index.ts';
import { isApiServerReady } from '../simulator/index.ts';
import type { LabWorld } from './served.ts';

/** The load balancer in front of the API servers. */
export interface Endpoint {
  close(): Promise<void>;
}

/**
 * Forwards connections round-robin to the ready API servers, and closes a connection if none is ready. It works at the
 * TCP level, so a connection ends when its API server goes away. `server` is the endpoint's port on the host, if any.
 */
export function forward(
  server: Server | undefined,
  { world, network, endpoint }: Pick<LabWorld, 'world' | 'network' | 'endpoint'>,
): Endpoint {
  const { proxy } = network;
  const clients = new Set<Socket>();
  let turn = 0;

  function accept(client: Socket): void {
    const ready = world.planes().filter((machine) => isApiServerReady(world, machine));
    turn += 1;
    const plane = ready[turn % Math.max(1, ready.length)];
    const port = plane?.plane?.apiServer.port;
    if (plane === undefined || port === undefined) {
      client.destroy();
      return;
    }
    const left = new AbortController();
    clients.add(client.on('error', () => undefined));
    client.on('close', () => {
      clients.delete(client);
      left.abort();
    });
    dial({ host: plane.address, port, proxy }, left.signal).then(
      (upstream) => {
        addAbortSignal(left.signal, upstream).on('close', () => client.destroy());
        client.pipe(upstream).pipe(client);
      },
      () => client.destroy(),
    );
  }

  server?.on('connection', accept);
  const proxied =
    proxy === undefined ? undefined : network.listen({ host: endpoint.address, port: endpoint.port }, accept);
  return {
    async close() {
      for (const client of clients) client.destroy();
      await Promise.all([proxied?.close(), server && new Promise((resolve) => server.close(resolve))]);
    },
  };
}
