import { once } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { messageOf } from '../errors/index.ts';
import { type Address, joinAddress } from './address.ts';
import { ProxyError, type ProxyServer, parseProxy } from './proxy.ts';
import { secured } from './secured.ts';

const MAX_HEAD_BYTES = 16 * 1024;
const NOT_HTTP = 'its reply is not HTTP';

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
  if (/[^!-~]/.test(authority)) throw new Error('the address has characters that HTTP does not allow');
  const basic = login && Buffer.from(`${login.user}:${login.password}`).toString('base64');
  const name = isIP(host) === 0 && { servername: host };
  const link = protocol === 'https:' ? await secured(connectTls({ socket, host, ...name })) : socket;
  // Not with node:http, which hangs up while a session ticket is arriving. A tunnel gets no second connection.
  const headers = [
    `host: ${authority}`,
    'connection: keep-alive',
    ...(basic ? [`proxy-authorization: Basic ${basic}`] : []),
  ];
  link.write([`CONNECT ${authority} HTTP/1.1`, ...headers, '', ''].join('\r\n'));
  const [, status] = /^HTTP\/1\.\d (\d{3})\b/.exec(await readHead(link)) ?? [];
  if (status !== '200') throw new Error(status === undefined ? NOT_HTTP : `HTTP ${status}`);
  return link;
}

/** Reads the head of an HTTP reply, and leaves what follows it unread. */
function readHead(link: Socket): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  let text = '';
  const closed = (): void => reject(new Error('the connection was closed'));
  function onReadable(): void {
    for (let chunk: Buffer | null = link.read(); chunk !== null; chunk = link.read()) text += chunk.toString('latin1');
    const end = /\r?\n\r?\n/.exec(text);
    if (end !== null) {
      link.off('readable', onReadable).unshift(Buffer.from(text.slice(end.index + end[0].length), 'latin1'));
      resolve(text.slice(0, end.index));
    } else if (text.length > MAX_HEAD_BYTES || !'HTTP/'.startsWith(text.slice(0, 5))) reject(new Error(NOT_HTTP));
  }
  // The listener for errors stays, because the socket's next user may add its own later.
  link.on('error', reject).on('readable', onReadable).once('end', closed).once('close', closed);
  if (link.destroyed) closed();
  return promise.finally(() => link.off('readable', onReadable).off('end', closed).off('close', closed));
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
