import type { Socket } from 'node:net';
import { joinAddress } from '../../pkg/net/index.ts';
import { HOST_NETWORK, type LabNetwork } from './network.ts';

const END_OF_HEAD = '\r\n\r\n';
const MAX_HEAD_BYTES = 16 * 1024;

/**
 * Starts an HTTP CONNECT proxy on a free port of 127.0.0.1. The network's ports exist only inside it: it hands each
 * client's socket to the listener that the client names, and never opens a connection.
 */
export async function startProxyNetwork(): Promise<LabNetwork> {
  const listeners = new Map<string, { readonly accept: (socket: Socket) => void }>();
  const sockets = new Set<Socket>();

  function answer(socket: Socket, head: string): void {
    const [, target] = /^CONNECT (\S+) HTTP\/1\.[01]\r\n/.exec(head) ?? [];
    const listener = listeners.get(target ?? '');
    if (listener === undefined) {
      refuse(socket, target === undefined ? '405 Method Not Allowed' : '502 Bad Gateway');
      return;
    }
    socket.write(`HTTP/1.1 200 OK${END_OF_HEAD}`);
    listener.accept(socket);
  }

  const server = HOST_NETWORK.listen({ host: '127.0.0.1', port: 0 }, (socket) => {
    sockets.add(socket.on('error', () => undefined).on('close', () => sockets.delete(socket)));
    readHead(socket, (head) => answer(socket, head));
  });
  await server.ready;
  return {
    proxy: `http://127.0.0.1:${server.port()}`,
    listen(address, accept) {
      const target = joinAddress(address);
      const listener = { accept };
      listeners.set(target, listener);
      return {
        ready: Promise.resolve(),
        port: () => address.port,
        async close() {
          if (listeners.get(target) === listener) listeners.delete(target);
        },
      };
    },
    close() {
      for (const socket of sockets) socket.destroy();
      return server.close();
    },
  };
}

/** Reads the head of an HTTP request, and leaves the socket paused at the first byte after it. */
function readHead(socket: Socket, onHead: (head: string) => void): void {
  let received = Buffer.alloc(0);
  socket.on('data', function collect(chunk: Buffer): void {
    received = Buffer.concat([received, chunk]);
    const end = received.indexOf(END_OF_HEAD);
    if (end < 0 && received.length <= MAX_HEAD_BYTES) return;
    socket.pause().off('data', collect);
    if (end < 0) {
      refuse(socket, '431 Request Header Fields Too Large');
      return;
    }
    const length = end + END_OF_HEAD.length;
    socket.unshift(received.subarray(length));
    onHead(received.toString('latin1', 0, length));
  });
}

function refuse(socket: Socket, status: string): void {
  socket.resume().end(`HTTP/1.1 ${status}\r\nContent-Length: 0\r\nConnection: close${END_OF_HEAD}`);
}
