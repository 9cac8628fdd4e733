import { describe, expect, it } from 'vitest';
import { BRISK } from '../../internal/simulator/index.ts';
import type { Scenario } from './harness/index.ts';
import { simulations } from './one-world.ts';
import { plain } from './scenarios.ts';
import { failuresOf } from './verdict.ts';

const short = (topology: string, targets: Scenario['targets'], more: Partial<Scenario> = {}): Scenario => ({
  ...plain(topology, targets),
  timing: BRISK,
  settings: { aggregatorSettleMs: 20_000, authenticationWatchMs: 20_000 },
  ...more,
});

describe('a blocked rotation that needs manual action', () => {
  const simulate = simulations();

  /** Runs the scenario, expects every check to pass, and returns the remedies that the operator followed. */
  async function helped(scenario: Scenario): Promise<string | undefined> {
    const result = await simulate(scenario);

    expect(failuresOf(scenario, result)).toEqual([]);
    expect(result.end).toBe('done');
    return result.helped;
  }

  it('continues after the user reboots a replacement control plane whose config was two stages behind', async () => {
    const base = short('3+0', ['etcd']);
    const { world } = await simulate(base);
    const [, issuing] = world.lines.filter(({ what }) => /^call \d+ ApplyConfiguration cp1$/.test(what));
    const at = (issuing?.at ?? 0) + 1_200;
    const happenings = [{ at, what: 'replace' as const, machine: 'cp2', with: 'born' as const, forMs: 5_000 }];

    expect(await helped({ ...base, happenings })).toBe('reboot cp2 (ProvingMachine)');
  });

  it('continues after a reboot of a worker that got its certificate from an outdated control plane', async () => {
    const happenings = [{ at: 10_000, what: 'replace' as const, machine: 'cp2', with: 'born' as const, forMs: 6_000 }];

    expect(await helped(short('3+1', ['talos'], { seed: 657, happenings }))).toBe('reboot w1 (ProvingMachine)');
  });

  it('does not occur in a run without faults', async () => {
    expect(await helped(short('3+1', ['talos', 'etcd']))).toBeUndefined();
  });
});
