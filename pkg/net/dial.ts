import { once } from 'node:events';
import { request } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { messageOf } from '../errors/index.ts';
import { type Address, joinAddress } from './address.ts';
import { ProxyError, type ProxyServer, parseProxy } from './proxy.ts';
import { secured } from './secured.ts';

/** An address, and the URL of the proxy to reach it through. */
export interface Destination extends Address {
  readonly proxy?: string | undefined;
}

/** Opens a TCP connection, through the proxy if there is one. `signal` has no effect once it is open. */
export async function dial(destination: Destination, signal: AbortSignal): Promise<Socket> {
  signal.throwIfAborted();
  const socket = connect({ ...firstHop(destination), noDelay: true });
  const abort = (): void => void socket.destroy(new Error('cancelled'));
  signal.addEventListener('abort', abort, { once: true });
  // Prevent unhandled errors. Once the socket is connected, the code that uses it reports them.
  socket.on('error', () => undefined);
  try {
    await once(socket, 'connect');
    return await tunnel(socket, destination);
  } catch (error) {
    socket.destroy();
    throw signal.aborted ? signal.reason : error;
  } finally {
    signal.removeEventListener('abort', abort);
  }
}

/** Where the TCP connection goes: to the proxy, or to the destination itself. */
export function firstHop(destination: Destination): Address {
  const { host, port } = parseProxy(destination.proxy) ?? destination;
  return { host, port };
}

/**
 * Asks the proxy that `socket` is connected to for a tunnel to the destination. Without a proxy, returns the socket as
 * it is. Destroy the socket to cancel.
 */
export async function tunnel(socket: Socket, { host, port, proxy: url }: Destination): Promise<Socket> {
  const proxy = parseProxy(url);
  if (proxy === undefined) return socket;
  try {
    return await (proxy.protocol.startsWith('socks') ? socksConnect : httpConnect)(socket, proxy, { host, port });
  } catch (error) {
    // Do not attach the error as `cause`, because a SOCKS error object contains the proxy password.
    const why = messageOf(error);
    throw new ProxyError(`proxy ${joinAddress(proxy)} did not connect to ${joinAddress({ host, port })}: ${why}`);
  }
}

async function httpConnect(socket: Socket, { protocol, host, login }: ProxyServer, target: Address): Promise<Socket> {
  const authority = joinAddress(target);
  const basic = login && Buffer.from(`${login.user}:${login.password}`).toString('base64');
  const name = isIP(host) === 0 && { servername: host };
  const link = protocol === 'https:' ? await secured(connectTls({ socket, host, ...name })) : socket;
  return new Promise((resolve, reject) => {
    request({
      method: 'CONNECT',
      path: authority,
      headers: { host: authority, connection: 'keep-alive', ...(basic && { 'proxy-authorization': `Basic ${basic}` }) },
      createConnection: () => link,
    })
      .on('error', reject)
      .once('connect', ({ statusCode }, opened) => {
        opened.on('error', reject);
        if (statusCode === 200) resolve(opened);
        else reject(new Error(`HTTP ${statusCode}`));
      })
      .end();
  });
}

async function socksConnect(socket: Socket, { host, port, login }: ProxyServer, target: Address): Promise<Socket> {
  const { SocksClient } = (await import('socks')).default;
  if (socket.destroyed) throw new Error('the connection was closed');
  const opened = await SocksClient.createConnection({
    command: 'connect',
    proxy: { type: 5, host, port, ...(login && { userId: login.user, password: login.password }) },
    destination: target,
    existing_socket: socket,
  });
  return opened.socket;
}
