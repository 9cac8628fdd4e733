import { once } from 'node:events';
import { createServer } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { dial } from './dial.ts';

/** Dials through an HTTP proxy that sends these pieces, and then hangs up. */
async function through(pieces: readonly string[], host = 'cp1') {
  const server = createServer({ noDelay: true }, (client) => {
    client.on('error', () => undefined);
    client.once('data', async () => {
      for (const piece of pieces) await setImmediate(client.write(piece));
      client.end();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return dial({ host, port: 50_000, proxy: `http://127.0.0.1:${server.address().port}` }, new AbortController().signal);
}

it('opens a tunnel whose reply comes in pieces, and keeps the bytes behind it', async () => {
  const socket = await through(['HT', 'TP/1.0 200 OK\r\nVia: a\r', '\n\r\nhel', 'lo']);

  expect(Buffer.concat(await socket.toArray()).toString()).toBe('hello');
});

it.each([
  [['HTTP/1.1 407 Who\r\n\r\n'], 'HTTP 407'],
  [['SSH-2.0-x\r\n'], 'its reply is not HTTP'],
  [[`HTTP/1.1 200 ${'x'.repeat(20_000)}`], 'its reply is not HTTP'],
  [['HTTP/1.1 200 OK\r\n'], 'the connection was closed'],
])('says why a proxy gave no tunnel: %#', async (pieces, why) => {
  await expect(through(pieces)).rejects.toThrow(`did not connect to cp1:50000: ${why}`);
});

it('sends no address that would end the request line', async () => {
  await expect(through([], 'cp1\r\nx')).rejects.toThrow('characters that HTTP does not allow');
});
