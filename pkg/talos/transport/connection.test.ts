import { Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { aClient, aTalosCa } from '../../../test/builders/talos-server.ts';
import { createTalosMachine } from '../index.ts';

it('destroys a socket that is still connecting when its call is cancelled', async () => {
  const ca = await aTalosCa();
  const identity = { trust: [ca.certificate], credentials: await aClient(ca) };
  const machine = createTalosMachine({ name: 'w1', address: '127.0.0.1:1', ...identity });
  const dialed = Promise.withResolvers<Socket>();
  // Like a firewall that drops packets, this never connects and never fails.
  const connect = vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (this: Socket) {
    dialed.resolve(this);
    return this;
  });
  onTestFinished(() => connect.mockRestore());
  const call = machine.version();
  const socket = await dialed.promise;

  machine.close();

  await expect(call).rejects.toMatchObject({ kind: 'cancelled', outcome: 'not-done' });
  await expect.poll(() => socket.destroyed).toBe(true);
});
