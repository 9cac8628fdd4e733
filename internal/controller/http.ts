import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { collectDefaultMetrics } from 'prom-client';
import type { Controller } from './controller.ts';

export interface ProbeServer extends Disposable {
  readonly port: number;
}

/** Serves `/metrics`, `/healthz` and `/readyz`. Liveness ignores the API server, which a rotation restarts. */
export async function serveProbes(
  controller: Controller,
  address: { readonly host: string | undefined; readonly port: number },
): Promise<ProbeServer> {
  const { registry } = controller.context;
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: 100 });
  const server = createServer((request, response) => {
    const send = (status: number, body: string, type = 'text/plain'): void => {
      response.writeHead(status, { 'content-type': type }).end(body);
    };
    switch (request.url?.split('?')[0]) {
      case '/healthz':
        return send(200, 'ok\n');
      case '/readyz': {
        const why = controller.whyNotReady();
        return why === undefined ? send(200, 'ok\n') : send(503, `${why}\n`);
      }
      case '/metrics':
        return void registry.metrics().then(
          (text) => send(200, text, registry.contentType),
          (error: unknown) => send(500, `${String(error)}\n`),
        );
      default:
        return send(404, 'not found\n');
    }
  });
  await once(server.listen(address), 'listening');
  return { port: (server.address() as AddressInfo).port, [Symbol.dispose]: () => server.close().closeAllConnections() };
}
