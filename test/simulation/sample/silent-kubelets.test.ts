import { describe, expect, it } from 'vitest';
import { aCluster, exited } from './cli-cluster.ts';

/** A cluster whose Node and Lease are a snapshot's, and whose kubelet reports again only after `silentMs`. */
async function justRestored(silentMs: number, isNewBoot: boolean) {
  const cluster = await aCluster(1);
  const { clock, kubernetes } = cluster.world;
  const [{ node }] = cluster.world.planes();
  const { heartbeat } = kubernetes;
  const start = clock.now();
  kubernetes.heartbeat = (...args) => {
    if (clock.now() >= start + silentMs) heartbeat(...args);
  };
  if (isNewBoot) node.bootId = 'the boot of the snapshot';
  else node.leaseAt -= 3_600_000;
  return { ...cluster, elapsedMs: () => clock.now() - start };
}

describe('config apply before a kubelet has reported', () => {
  it.each([
    ['from an earlier boot', true],
    ['with an old Lease', false],
  ])('waits for a Node %s, and offers no reboot', async (_name, isNewBoot) => {
    const cluster = await justRestored(25_000, isNewBoot);

    const output = exited(await cluster.ichor('config apply --yes'));

    expect(output).toContain('for the kubelets to report');
    expect(output).not.toContain('talosctl');
    expect(cluster.elapsedMs()).toBeLessThan(60_000);
  });

  it('is refused after three minutes', async () => {
    const cluster = await justRestored(3_600_000, false);

    exited(await cluster.ichor('config apply --yes'), 'refused');

    expect(Math.floor(cluster.elapsedMs() / 60_000)).toBe(3);
  });
});
