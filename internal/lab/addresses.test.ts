import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { describe, it } from 'vitest';
import { describeReal } from '../../test/support/real.ts';
import { addressesOf, allAddresses, checkFree, reserveAddresses } from './addresses.ts';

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

describeReal('reserving loopback addresses for a lab', { loopback: true }, () => {
  it('suggests the command that adds loopback addresses if the host lacks them, as on macOS', async () => {
    // Use 192.0.0.0/16, which is not a loopback network, so that the host cannot listen on the lab's addresses.
    const reserving = reserveAddresses({ controlPlanes: 1, workers: 1 }, '192.0');

    await assert.rejects(reserving, {
      kind: 'addresses',
      message:
        "the lab's machines need loopback addresses of their own, and 192.0.1.10 cannot be listened on (EADDRNOTAVAIL)",
      advice:
        /for address in 192\.0\.1\.10 192\.0\.1\.11 192\.0\.1\.31; do sudo ifconfig lo0 alias "\$address" up; done/,
    });
  });

  it('gives different address blocks to two labs on the same host', async () => {
    const counts = { controlPlanes: 1, workers: 0 };
    const first = await reserveAddresses(counts);
    const second = await reserveAddresses(counts);
    first.server.close();
    second.server.close();

    assert.notEqual(first.addresses.endpoint, second.addresses.endpoint);
  });
});

describeReal('checking that a port is free for a lab node', { loopback: true }, () => {
  it('names the node whose configured API server port is already in use', async () => {
    const other = createServer();
    const port = await new Promise<number>((resolve) => {
      other.listen(0, '127.0.0.1', () => resolve((other.address() as { port: number }).port));
    });

    await assert.rejects(checkFree('plane-1', '127.0.0.1', port), {
      kind: 'addresses',
      message: `the configuration of plane-1 has kube-apiserver on port ${port}, and 127.0.0.1:${port} cannot be listened on (EADDRINUSE)`,
    });

    await new Promise((resolve) => other.close(resolve));
    await checkFree('plane-1', '127.0.0.1', port);
  });
});
