import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** A proxy on a loopback port that speaks HTTP CONNECT and SOCKS5, and connects only to loopback addresses. */
export interface ForwardProxy extends Disposable {
  /** `host:port` */
  readonly address: string;
  /** The `host:port` of every tunnel that was opened. */
  readonly targets: readonly string[];
}

/** Starts an HTTP CONNECT and SOCKS5 proxy. With `login` (`user:password`), HTTP clients must authenticate. */
export async function forwardProxy(login?: string): Promise<ForwardProxy> {
  const targets: string[] = [];
  const clients = new Set<Socket>();

  function open(client: Socket, host: string, port: number, reply: Buffer | string): void {
    if (!/^127(\.\d+){3}$/.test(host)) throw new Error(`${host} is not a loopback address`);
    targets.push(`${host}:${port}`);
    const upstream = connect(port, host, () => {
      client.write(reply);
      client.pipe(upstream).pipe(client);
    });
    upstream.on('error', () => client.destroy());
    client.once('close', () => upstream.destroy());
  }

  async function serve(client: Socket): Promise<void> {
    const [greeting] = (await once(client, 'data')) as [Buffer];
    if (greeting[0] === 5) {
      client.write(Buffer.from([5, 0]));
      const [asked] = (await once(client, 'data')) as [Buffer];
      open(client, asked.subarray(4, 8).join('.'), asked.readUInt16BE(8), Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0]));
    } else if (login !== undefined && !greeting.includes(`Basic ${btoa(login)}`)) {
      client.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
    } else {
      const [, host = '', port] = /^CONNECT (\S+):(\d+)/.exec(greeting.toString()) ?? [];
      open(client, host, Number(port), 'HTTP/1.1 200 OK\r\n\r\n');
    }
  }

  const server = createServer((client) => {
    clients.add(client.on('error', () => undefined));
    serve(client).catch(() => client.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    targets,
    [Symbol.dispose]() {
      server.close();
      for (const client of clients) client.destroy();
    },
  };
}
