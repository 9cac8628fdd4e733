import { describe, expect, it } from 'vitest';
import { hasBootstrapSecret } from '../../../internal/simulator/bootstrap-tokens.ts';
import { BRISK } from '../../../internal/simulator/index.ts';
import { checkersFor, run, type Scenario } from '../harness/index.ts';
import { keyRotation } from '../key-scenarios.ts';
import { simulations } from '../one-world.ts';
import { rotation } from '../rotation-scenarios.ts';
import { brisk } from '../scenarios.ts';
import { failuresOf } from '../verdict.ts';

const { mint } = simulations();

/** Runs a scenario unchanged, and returns a function that searches its trace. */
async function rehearse(scenario: Scenario) {
  const { world } = await run(scenario, { mint: mint(), checkers: [] });
  return (text: string, afterMs = 0) => {
    const { at, what } = world.lines.find((line) => line.at >= afterMs && line.what.includes(text));
    return { at, call: Number(what.split(' ')[1]) };
  };
}

async function check(scenario: Scenario, ...more) {
  const result = await run(scenario, { mint: mint(), checkers: [...checkersFor(scenario), ...more] });
  expect(failuresOf(scenario, result)).toEqual([]);
  return result;
}

describe('when a control plane is reverted to its pre-rotation config in mid-rotation', () => {
  it('all API servers end up with the same encryption keys, even if Ichor was down during the revert', async () => {
    const base = keyRotation('3+0', { targets: ['etcd-encryption'] });
    const { at, call } = (await rehearse(base))('store bundle');

    const { end, world } = await check({
      ...base,
      awayMs: 600_000,
      faults: [{ at: call, outcome: 'crash-before' }],
      happenings: [{ at: at + 60_000, what: 'revert', machine: 'cp2', steps: 9, writes: false }],
    });

    expect(end).toBe('done');
    expect(new Set(world.planes().map(({ plane }) => JSON.stringify(plane.apiServer.storageKeys))).size).toBe(1);
  });

  it('Ichor revokes the old bootstrap token within seconds of Talos 1.12 recreating it, and reports the incident', async () => {
    const targets = ['talos', 'kubernetes', 'bootstrap-token'] as const;
    const base = {
      ...rotation('3+1', targets, { compromised: true }),
      timing: BRISK,
      talosVersion: '1.12.0',
      shape: 'legacy',
    };
    const { at } = (await rehearse(base))('Issuing: act');
    const valid: number[] = [];
    const watch = () => ({
      property: 'the old token',
      check({ world }) {
        const now = world.clock.monotonic();
        if (now > at && hasBootstrapSecret(world, world.bundle.bootstrapToken.expose())) valid.push(now);
      },
    });

    const { end, operation } = await check(
      { ...base, happenings: [{ at: at + 200, what: 'revert', machine: 'cp3', steps: 9 }] },
      watch,
    );

    expect(end).toBe('done');
    expect(valid.at(-1) - valid[0]).toBeLessThan(6_000);
    expect(operation.status.message).toContain('the old bootstrap-token worked again');
  });
});

describe('a forward jump of the clock, followed by a crash of Ichor,', () => {
  const jump = { at: 500, what: 'clock', byMs: 3_600_000 } as const;

  it('does not cut a drain short', async () => {
    const base = brisk('3+0', ['etcd'], { happenings: [jump] });
    const find = await rehearse(base);
    // Crash at the first eviction in Dropping, because by then every pod was created after the clock jumped.
    const { call } = find('POST eviction', find('Dropping: act').at);

    expect((await check({ ...base, faults: [{ at: call, outcome: 'crash-before' }] })).end).toBe('done');
  });

  it('does not cut the settle time short', async () => {
    const base = brisk('1+0', ['kubernetes-aggregator'], {
      happenings: [jump],
      settings: { aggregatorSettleMs: 60_000 },
    });
    const find = await rehearse(base);
    const settling = find('wait SettlingAggregator').at;
    const { call } = find('store status', settling);

    const { world } = await check({ ...base, faults: [{ at: call, outcome: 'crash-before' }] });

    expect(world.lines.find(({ what }) => what.startsWith('Issuing')).at - settling).toBeGreaterThanOrEqual(60_000);
  });
});
