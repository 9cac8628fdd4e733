import { describe, expect, it } from 'vitest';
import { listMachines } from './machines.ts';
import type { Session } from './session.ts';

function list(node: object, discovered: readonly string[] = [], nodeAddresses = {}) {
  const session = {
    network: { access: { nodeAddresses } },
    anyKube: async () => [{ name: 'w1', internalIps: [], ...node }],
    talos: async () => [{ metadata: { id: 'w1' }, spec: { addresses: discovered } }],
  } as unknown as Session;
  return listMachines(session, [], ['cp1.example']);
}

describe('the address of a node', () => {
  it('is the first InternalIP of its Node, with the remaining IPs as fallbacks', async () => {
    const { machines } = await list({ internalIps: ['2001:db8::1', '192.0.2.1'], externalIps: ['203.0.113.1'] });

    expect(machines).toMatchObject([{ address: '2001:db8::1', otherAddresses: ['192.0.2.1', '203.0.113.1'] }]);
  });

  it.each([
    ['its ExternalIP', () => list({ externalIps: ['203.0.113.1'] })],
    ['taken from Talos discovery', () => list({}, ['203.0.113.1'])],
    ['the one that the user configured', () => list({}, [], { w1: '203.0.113.1:50443' })],
  ])('falls back without an InternalIP to an address that nodes may share (%s)', async (_what, run) => {
    expect(await run()).toMatchObject({
      machines: [{ address: '203.0.113.1', mayBeShared: true }],
      incomplete: undefined,
    });
  });

  it('is reported as missing if neither the Node, discovery nor the user supplies one', async () => {
    expect(await list({})).toMatchObject({ machines: [], strays: [{ name: 'w1', stray: 'no-address' }] });
  });
});
