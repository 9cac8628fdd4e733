import { describe, expect, it } from 'vitest';
import { type Identity, TalosError } from '../../../pkg/talos/index.ts';
import { createManualClock } from '../../../test/builders/manual-clock.ts';
import type { Connections, TalosRoute } from '../ports.ts';
import { createSession } from '../session.ts';
import type { NetworkNode } from './network.ts';

const aNode = (name: string): NetworkNode => ({
  name,
  address: `${name}.internal`,
  otherAddresses: [`${name}.public`],
  role: name.startsWith('cp') ? 'controlplane' : 'worker',
});
const W1 = aNode('w1');

/** A session over mock clients. Only the addresses in `open` answer. */
function aSession(reachable: readonly string[], workers: readonly NetworkNode[] = [W1]) {
  const open = new Set(reachable);
  const reboots: string[] = [];
  const connected = new Set<TalosRoute>();
  const peak = { connections: 0 };
  function talos(route: TalosRoute) {
    async function version(): Promise<TalosRoute> {
      const facts = { kind: 'unreachable', machine: 'w1', call: 'Version', outcome: 'not-done' } as const;
      if (!open.has(route.address)) throw new TalosError({ ...facts, detail: 'no route to host' });
      peak.connections = Math.max(peak.connections, connected.add(route).size);
      return route;
    }
    const close = () => connected.delete(route);
    return {
      version,
      reboot: async () => reboots.push((await version()).address),
      use: close,
      reconnect: close,
      close,
    };
  }
  const clock = createManualClock();
  const session = createSession({ connections: { talos } as unknown as Connections, clock });
  session.network.nodes = new Map([aNode('cp1'), aNode('cp2'), ...workers].map((node) => [node.name, node]));
  const begin = () => session.use([{} as Identity]);
  const read = (node = W1) => session.talos(node, (client) => client.version());
  begin();
  return { session, clock, open, reboots, peak, begin, read };
}

describe("the route to a node's Talos API", () => {
  it("uses the node's public address, rather than a control plane as a proxy, if the internal address is unreachable", async () => {
    const { read, session } = aSession(['w1.public', 'cp1.internal']);

    expect(await read()).toMatchObject({ address: 'w1.public', servername: 'w1.internal', verifyName: true });
    expect(session.via(W1)).toBeUndefined();
  });

  it('switches to a second control plane as its proxy when the first becomes unreachable', async () => {
    const { read, open, begin, session } = aSession(['cp1.internal', 'cp2.internal']);
    expect(await read()).toMatchObject({ address: 'cp1.internal', node: 'w1.internal', verifyName: true });

    open.delete('cp1.internal');
    begin();
    await read();

    expect(session.via(W1)).toBe('cp2');
  });

  it('does not fail over between reading the node and rebooting it, so the reboot fails if the route breaks', async () => {
    const { read, open, session, reboots } = aSession(['w1.internal', 'cp1.internal']);
    await read();

    open.delete('w1.internal');

    await expect(session.talos(W1, (client) => client.reboot('DEFAULT'))).rejects.toThrow('no route');
    expect(reboots).toEqual([]);
  });

  it('does not fail over after a reboot request was sent, so the node is not rebooted twice', async () => {
    const { open, session, reboots } = aSession(['w1.internal', 'cp1.internal']);

    const work = session.talos(W1, async (client) => {
      await client.reboot('DEFAULT');
      open.delete('w1.internal');
      await client.version();
    });

    await expect(work).rejects.toThrow('no route');
    expect(reboots).toEqual(['w1.internal']);
  });

  it("switches back from a proxy to a direct connection after the node's address becomes reachable again", async () => {
    const { read, open, begin, clock } = aSession(['w1.internal', 'cp1.internal']);
    await read();
    open.delete('w1.internal');
    begin();
    await read();

    open.add('w1.internal');
    await clock.advance(60_000);
    begin();

    expect(await read()).toMatchObject({ address: 'w1.internal' });
  });

  it('is reported as unavailable, with every address and proxy that was tried, if all of them fail', async () => {
    await expect(aSession([]).read()).rejects.toThrow(
      'no route to host; also tried at w1.public, through cp1, through cp2',
    );
  });
});

it('connects to at most 32 of 200 workers at once', async () => {
  const workers = Array.from({ length: 200 }, (_, index) => aNode(`w${index}`));
  const { read, peak } = aSession(
    workers.map(({ address }) => address),
    workers,
  );

  await Promise.all(workers.map((node) => read(node)));

  expect(peak.connections).toBe(32);
});
