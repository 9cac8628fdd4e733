import { describe, expect, it } from 'vitest';
import { simulations } from './one-world.ts';
import { plain, TARGET_SETS, TOPOLOGIES } from './scenarios.ts';
import { failuresOf } from './verdict.ts';

describe('a rotation without any fault', () => {
  const simulate = simulations();

  for (const topology of TOPOLOGIES) {
    for (const targets of topology === '3+1' || topology === '1+0' ? TARGET_SETS : TARGET_SETS.slice(-1)) {
      it(`of ${targets.join(', ')} on ${topology} completes and violates no invariant`, async () => {
        const scenario = plain(topology, targets);

        const result = await simulate(scenario);

        expect(failuresOf(scenario, result)).toEqual([]);
        expect(result.end).toBe('done');
      });
    }
  }

  it.each(['1.9.6', '1.13.2'])('completes with the legacy config shape of Talos %s', async (talosVersion) => {
    const scenario = {
      ...plain('3+1', ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator']),
      talosVersion,
      shape: 'legacy' as const,
    };

    const result = await simulate(scenario);

    expect(failuresOf(scenario, result)).toEqual([]);
  });

  it('replaces the Kubernetes CA on twelve workers without waiting forever on a locked-out kubelet', async () => {
    const scenario = plain('3+12', ['kubernetes'], 3);

    const result = await simulate(scenario);

    expect(failuresOf(scenario, result)).toEqual([]);
  });

  it('produces an identical trace with the same seed', async () => {
    const scenario = plain('3+1', ['talos', 'etcd'], 7);

    const first = await simulate(scenario);
    const second = await simulate(scenario);

    expect(second.hash).toBe(first.hash);
    expect(second.world.lines).toEqual(first.world.lines);
  });

  it('produces a different trace with another seed', async () => {
    const first = await simulate(plain('1+0', ['etcd'], 7));
    const second = await simulate(plain('1+0', ['etcd'], 8));

    expect(second.hash).not.toBe(first.hash);
  });

  it('reboots each of three control planes only twice for the etcd CA', async () => {
    const { calls } = await simulate(plain('3+0', ['etcd']));

    expect(calls.filter((call) => call.startsWith('Reboot')).sort()).toEqual([
      'Reboot cp1',
      'Reboot cp1',
      'Reboot cp2',
      'Reboot cp2',
      'Reboot cp3',
      'Reboot cp3',
    ]);
  });
});
