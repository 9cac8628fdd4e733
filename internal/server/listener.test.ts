import { once } from 'node:events';
import { connect } from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { createSilentLogger } from '../telemetry/index.ts';
import { type Listener, listen, type RequestHandler } from './listener.ts';

const IDLE_MS = 300;

function aSlowServer(): Promise<Listener> {
  const handler: RequestHandler = (_, response) => void sleep(3 * IDLE_MS).then(() => response.end('late'));
  return listen({ port: 0 }, handler, createSilentLogger(), IDLE_MS);
}

it('answers an HTTP/1.1 request that takes longer than a connection may be idle', async () => {
  await using server = await aSlowServer();

  expect(await (await fetch(`http://127.0.0.1:${server.port}`)).text()).toBe('late');
});

it('answers such an HTTP/2 request, and closes the connection once it is idle', async () => {
  await using server = await aSlowServer();
  const session = connect(`http://127.0.0.1:${server.port}`);
  const closed = once(session, 'close');

  expect((await session.request().toArray()).join('')).toBe('late');
  await closed;
});
