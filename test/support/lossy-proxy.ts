import { connect as connectTcp, createServer, type Socket } from 'node:net';

/**
 * How long the proxy delays the server's data. It exceeds any pause that a busy host causes between writes, so that the
 * proxy can distinguish the client's bursts.
 */
const DELAY_MS = 1_000;

/** The fault that the proxy injects into a call: none, losing the server's reply, or dropping the request. */
export type Fault = 'none' | 'lose-reply' | 'drop-request';

/** A proxy in front of one server. */
export interface LossyProxy {
  readonly port: number;
  /** The fault to inject into connections that are opened from now on. */
  fault: Fault;
  /** Silently drops all traffic from now on, as if the server had lost power. */
  silence(): void;
  close(): void;
}

/**
 * A TCP proxy that drops the request or the reply of a TLS call without decrypting it. It delays the server's data by
 * one second, so that the client sends three bursts: its hello, then its certificate and HTTP/2 settings, and then the
 * request, once the server's settings have arrived. `lose-reply` forwards the request and closes the connection before
 * the reply. `drop-request` closes it before the request is forwarded.
 */
export async function lossyProxy(target: { readonly host: string; readonly port: number }): Promise<LossyProxy> {
  const open = new Set<Socket>();
  const state = { fault: 'none' as Fault, silent: false };
  const server = createServer((client) => {
    const upstream = connectTcp(target.port, target.host);
    for (const socket of [client, upstream]) {
      open.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => {
        open.delete(socket);
        client.destroy();
        upstream.destroy();
      });
    }
    join(client, upstream, state.fault, () => state.silent);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  return {
    port: typeof address === 'object' && address !== null ? address.port : 0,
    get fault() {
      return state.fault;
    },
    set fault(fault) {
      state.fault = fault;
    },
    silence() {
      state.silent = true;
    },
    close() {
      server.close();
      for (const socket of open) socket.destroy();
    },
  };
}

function join(client: Socket, upstream: Socket, fault: Fault, isSilent: () => boolean): void {
  let bursts = 0;
  let lastAt = Number.NEGATIVE_INFINITY;
  let cut = false;
  client.on('data', (bytes) => {
    if (isSilent()) return;
    const now = performance.now();
    if (now - lastAt > DELAY_MS / 2) bursts += 1;
    lastAt = now;
    const isRequest = bursts >= 3;
    if (isRequest && fault === 'drop-request') client.destroy();
    else if (!cut) upstream.write(bytes);
    if (!isRequest || fault !== 'lose-reply' || cut) return;
    cut = true;
    // The machine has the request; its answer is still held back when the client is cut off.
    setTimeout(() => client.destroy(), DELAY_MS / 2);
  });
  upstream.on('data', (bytes) => {
    setTimeout(() => {
      if (!client.destroyed && !isSilent()) client.write(bytes);
    }, DELAY_MS);
  });
}
