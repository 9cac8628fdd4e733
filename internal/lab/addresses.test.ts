import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { describe, it } from 'vitest';
import { describeReal } from '../../test/support/real.ts';
import { addressesOf, canListen, type LabAddresses, reserveAddresses } from './addresses.ts';

function allAddresses({ endpoint, controlPlane, worker }: LabAddresses, counts: Record<string, number>): string[] {
  const numbers = (length = 0) => Array.from({ length }, (_, index) => index + 1);
  return [endpoint, ...numbers(counts.controlPlanes).map(controlPlane), ...numbers(counts.workers).map(worker)];
}

describe('the loopback addresses of a lab', () => {
  it('are different for every node', () => {
    const all = allAddresses(addressesOf(3), { controlPlanes: 2, workers: 2 });

    assert.deepEqual(all, ['127.77.3.10', '127.77.3.11', '127.77.3.12', '127.77.3.31', '127.77.3.32']);
  });

  it('contain no duplicate even in the largest lab, with 9 control planes and 20 workers', () => {
    const all = allAddresses(addressesOf(1), { controlPlanes: 9, workers: 20 });

    assert.equal(new Set(all).size, 30);
  });
});

it('gives a lab unreserved addresses if the host lacks them, as macOS does', async () => {
  // The host cannot listen in 240.0.0.0/4, which is reserved.
  const { addresses, server } = await reserveAddresses('240.0');

  assert.deepEqual([addresses.endpoint, server], ['240.0.1.10', undefined]);
});

describeReal('reserving loopback addresses for a lab', { loopback: true }, () => {
  it('gives different address blocks to two labs on the same host', async () => {
    const first = await reserveAddresses();
    const second = await reserveAddresses();
    first.server?.close();
    second.server?.close();

    assert.notEqual(first.addresses.endpoint, second.addresses.endpoint);
  });
});

it('tells a taken port from a free one, and leaves it free', async () => {
  const other = createServer().listen(0, '127.0.0.1');
  await once(other, 'listening');
  const address = { host: '127.0.0.1', port: (other.address() as { port: number }).port };

  assert.equal(await canListen(address), false);
  await once(other.close(), 'close');
  assert.deepEqual([await canListen(address), await canListen(address)], [true, true]);
});
