import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import { afterEach, beforeAll, it } from 'vitest';
import { describeReal } from '../../test/support/real.ts';
import { createMint, createWorld, type Mint, type World } from '../simulator/index.ts';
import { addressesOf } from './addresses.ts';
import { forward } from './endpoint.ts';
import { HOST_NETWORK } from './network.ts';

let mint: Mint;
beforeAll(async () => {
  mint = await createMint(1);
});

/** Closes everything that a test has opened. */
const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0)) await end();
});

async function listening(server: Server, host: string, port: number): Promise<number> {
  server.listen(port, host);
  await once(server, 'listening');
  ends.push(() => server.close());
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : 0;
}

/** A cluster with fake API servers that send their own address and then disconnect. */
async function aCluster(): Promise<{ world: World; ask: () => Promise<string> }> {
  const addresses = addressesOf(251);
  const world = createWorld({ seed: 1, controlPlanes: 3, workers: 0, mint });
  for (const [index, machine] of world.planes().entries()) {
    const address = addresses.controlPlane(index + 1);
    // Give the node a loopback address, because this host cannot listen on its simulated one.
    Object.assign(machine, { address });
    await listening(
      createServer((socket) => socket.end(address)),
      address,
      6443,
    );
  }
  const server = createServer();
  const endpoint = forward(server, {
    world,
    network: HOST_NETWORK,
    endpoint: { address: addresses.endpoint, port: 0 },
  });
  const port = await listening(server, addresses.endpoint, 0);
  ends.unshift(() => endpoint.close());
  const ask = async (): Promise<string> => {
    let text = '';
    for await (const chunk of connect(port, addresses.endpoint)) text += String(chunk);
    return text;
  };
  return { world, ask };
}

describeReal('the load balancer of the cluster endpoint', { loopback: true }, () => {
  it('gives each connection to the next API server', async () => {
    const { ask } = await aCluster();

    const asked = [await ask(), await ask(), await ask()];

    assert.deepEqual([...asked].sort(), ['127.77.251.11', '127.77.251.12', '127.77.251.13']);
  });

  it('skips an API server that is not ready', async () => {
    const { world, ask } = await aCluster();
    const [first] = world.planes();
    if (first?.plane !== undefined) first.plane.apiServer.isFrozen = true;

    const asked = new Set([await ask(), await ask(), await ask(), await ask()]);

    assert.deepEqual([...asked].sort(), ['127.77.251.12', '127.77.251.13']);
  });

  it('closes the connection if no API server is ready', async () => {
    const { world, ask } = await aCluster();
    for (const { plane } of world.planes()) if (plane !== undefined) plane.apiServer.isFrozen = true;

    assert.equal(await ask().catch((error: NodeJS.ErrnoException) => error.code ?? ''), '');
  });
});
