import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import http from 'node:http';
import http2 from 'node:http2';
import net from 'node:net';
import type { connectNodeAdapter } from '@connectrpc/connect-node';
import { messageOf } from '../../pkg/errors/index.ts';
import { OperationError } from '../operations/error.ts';
import type { Logger } from '../telemetry/index.ts';

export type RequestHandler = ReturnType<typeof connectNodeAdapter>;

export interface TlsFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/** Without TLS the server listens on loopback only. Port 0 picks a free port. */
export type ListenAddress =
  { readonly port: number } | { readonly port: number; readonly host: string | undefined; readonly tls: TlsFiles };

export interface Listener extends AsyncDisposable {
  readonly port: number;
}

const MAX_CONNECTIONS = 512;
const IDLE_MS = 120_000;
const TLS_RELOAD_MS = 60_000;
const HTTP2 = { settings: { maxConcurrentStreams: 100 } };

/** Serves HTTP/1.1 and HTTP/2 on one port. Errors: `usage` if the port or the TLS files cannot be used. */
export async function listen(
  address: ListenAddress,
  handler: RequestHandler,
  log: Logger,
  idleMs: number = IDLE_MS,
): Promise<Listener> {
  const patient = keepingOpen(handler, idleMs);
  const sockets = new Set<net.Socket>();
  let server: net.Server;
  try {
    server = 'tls' in address ? await secureServer(address.tls, patient, log, idleMs) : plainServer(patient, idleMs);
    server.maxConnections = MAX_CONNECTIONS;
    server.on('connection', (socket) => {
      sockets.add(socket);
      socket.once('close', () => sockets.delete(socket));
    });
    await once(server.listen(address.port, 'tls' in address ? address.host : '127.0.0.1'), 'listening');
  } catch (cause) {
    throw new OperationError(
      'usage',
      `cannot serve the web UI on port ${address.port}: ${messageOf(cause)}`,
      undefined,
      cause,
    );
  }
  server.on('error', (error) => log.warn('cannot accept a connection', { error: error.message }));
  return {
    port: (server.address() as net.AddressInfo).port,
    async [Symbol.asyncDispose]() {
      const closed = new Promise((resolve) => server.close(resolve));
      for (const socket of sockets) socket.destroy();
      await closed;
    },
  };
}

/**
 * Keeps a connection from counting as idle while its client waits for a response. Closing it would not stop the call,
 * and the client would not learn the result.
 */
function keepingOpen(handler: RequestHandler, idleMs: number): RequestHandler {
  return (request, response) => {
    const connection = 'stream' in request ? request.stream.session : request.socket;
    const timer = setInterval(() => response.headersSent || connection?.setTimeout(idleMs), idleMs / 2).unref();
    response.once('close', () => clearInterval(timer));
    handler(request, response);
  };
}

/** Creates the TLS server. It reloads the certificate periodically, because cert-manager renews it in place. */
async function secureServer(
  { certFile, keyFile }: TlsFiles,
  handler: RequestHandler,
  log: Logger,
  idleMs: number,
): Promise<net.Server> {
  const read = async () => ({ cert: await readFile(certFile), key: await readFile(keyFile) });
  const server = http2.createSecureServer(
    { ...(await read()), ...HTTP2, allowHTTP1: true, handshakeTimeout: 10_000 },
    handler,
  );
  server.setTimeout(idleMs);
  server.once('listening', () => {
    const timer = setInterval(() => {
      read()
        .then((files) => server.setSecureContext(files))
        .catch((error: unknown) => log.warn('cannot reload the TLS certificate', { error: messageOf(error) }));
    }, TLS_RELOAD_MS);
    server.once('close', () => clearInterval(timer));
  });
  return server;
}

/**
 * Creates a server without TLS that picks the protocol from a connection's first bytes: HTTP/1.1 for browsers, and
 * HTTP/2 for gRPC clients.
 */
function plainServer(handler: RequestHandler, idleMs: number): net.Server {
  const first = http.createServer(handler);
  const second = http2.createServer(HTTP2, handler);
  first.setTimeout(idleMs);
  second.setTimeout(idleMs);
  return net.createServer({ noDelay: true }, (socket) => {
    const drop = (): void => void socket.destroy();
    socket.on('error', drop).setTimeout(idleMs, drop);
    socket.on('readable', function dispatch() {
      const start = socket.read(3) as Buffer | null;
      if (start === null) return;
      socket.off('readable', dispatch).setTimeout(0, drop).unshift(start);
      (start.toString() === 'PRI' ? second : first).emit('connection', socket);
    });
  });
}
