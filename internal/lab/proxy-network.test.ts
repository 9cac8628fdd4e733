import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { dial, firstHop } from '../../pkg/net/index.ts';
import { HOST_NETWORK } from './network.ts';
import { startProxyNetwork } from './proxy-network.ts';

const NODE = { host: '127.77.1.11', port: 50_000 };

async function aNetwork() {
  const network = await startProxyNetwork();
  onTestFinished(() => network.close());
  const { proxy } = network;
  return {
    network,
    open: (address = NODE) => dial({ ...address, proxy }, new AbortController().signal),
    send: (request: string) => text(connect(firstHop({ ...NODE, proxy })).end(request)),
  };
}

it('hands over the bytes that a client sends together with its request', async () => {
  const { network, send } = await aNetwork();
  network.listen(NODE, (socket) => socket.pipe(socket));

  expect(await send('CONNECT 127.77.1.11:50000 HTTP/1.1\r\n\r\nhello')).toBe('HTTP/1.1 200 OK\r\n\r\nhello');
});

it('refuses a closed port, but keeps the port of a successor open', async () => {
  const { network, open } = await aNetwork();
  const first = network.listen(NODE, (socket) => socket.end());
  await first.close();
  await expect(open()).rejects.toThrow('HTTP 502');

  network.listen(NODE, (socket) => socket.pipe(socket));
  await first.close();

  expect(await text((await open()).end('again'))).toBe('again');
});

it('never connects to a port of the host', async () => {
  const { open } = await aNetwork();
  const accept = vi.fn();
  const other = HOST_NETWORK.listen({ host: '127.0.0.1', port: 0 }, accept);
  onTestFinished(() => other.close());
  await other.ready;

  await expect(open({ host: '127.0.0.1', port: other.port() })).rejects.toThrow('HTTP 502');
  expect(accept).not.toHaveBeenCalled();
});

it.each([
  [405, 'GET / HTTP/1.1\r\n\r\n'],
  [431, 'x'.repeat(20_000)],
])('answers %i to a request that it cannot serve', async (status, request) => {
  const { send } = await aNetwork();

  expect(await send(request)).toContain(`HTTP/1.1 ${status} `);
});

it('ends the connections of a silent port when it closes', async () => {
  const { network, open } = await aNetwork();
  network.listen(NODE, () => undefined);
  const client = (await open()).resume();

  await Promise.all([network.close(), once(client, 'close')]);

  expect(client.destroyed).toBe(true);
});
