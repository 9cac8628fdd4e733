import { describe, expect, it } from 'vitest';
import type { Scenario } from './harness/index.ts';
import { simulations } from './one-world.ts';
import { KEY_FLAWS } from './ports/index.ts';
import { brisk } from './scenarios.ts';
import { DATES } from './swarm-circumstances.ts';

describe('a rotation in unusual circumstances', () => {
  const simulate = simulations();
  const rotate = (more: Partial<Scenario>) => simulate(brisk('1+0', ['talos'], more));

  it.each<Partial<Scenario>>([
    ...DATES.map((date) => ({ date })),
    { skew: { machine: 'cp1', aheadMs: 60_000 } },
    { skew: { machine: 'cp1', aheadMs: -60_000 } },
    { targets: ['etcd'], etcdBundle: 'twice' },
    { targets: ['etcd'], etcdBundle: 'crlf' },
    { targets: ['etcd'], etcdBundle: 'no-final-newline' },
    { targets: ['etcd'], etcdBundle: 'trailing-text' },
    { targets: ['kubernetes-aggregator'], expiry: { target: 'kubernetes-aggregator', inMs: -1_000 } },
    { foreignRecordMs: 10_000 },
    { happenings: [{ at: 5_000, what: 'swap-record', forMs: 30_000 }] },
    { happenings: [{ at: 5_000, what: 'add-name', machine: 'cp1' }] },
  ])('completes despite a harmless oddity, such as a small clock skew: %j', async (more) => {
    const { end, violations } = await rotate(more);

    expect({ end, violations }).toEqual({ end: 'done', violations: [] });
  });

  it.each<[Partial<Scenario>, string]>([
    ...KEY_FLAWS.map((flaw): [Partial<Scenario>, string] => [{ keySource: { target: 'talos', flaw } }, 'write-record']),
    [{ skew: { machine: 'cp1', aheadMs: 86_400_000 } }, 'the clock of cp1 is 24 hours ahead'],
    [{ skew: { machine: 'cp1', aheadMs: -240_000 } }, 'the clock of cp1 is 4 minutes behind'],
    [{ skew: { machine: 'cp1', aheadMs: -3_600_000 } }, 'expired certificate'],
    [{ recordLimitBytes: 512 }, 'file too large'],
  ])('stays in Pending and names the problem, such as a bad key or a large clock skew: %j', async (more, why) => {
    const { end, violations, operation, store } = await rotate(more);

    expect({ end, violations, record: store.record }).toEqual({ end: 'blocked', violations: [], record: undefined });
    expect(operation?.status).toMatchObject({ stage: 'Pending', message: expect.stringContaining(why) });
  });

  it('is blocked if the Talos CA expires before Issuing', async () => {
    const { end, operation } = await rotate({ expiry: { target: 'talos', inMs: 5_000 } });

    expect([end, operation?.status.message]).toEqual(['blocked', expect.stringContaining('certificate has expired')]);
  });

  it('leaves nothing behind in the node config after ten rotations that end on the original CAs', async () => {
    const { violations, store, world } = await rotate({ earlier: [1, 2, 3, 4, 5, 6, 7, 8, 9] });

    expect(violations).toEqual([]);
    expect([...store.operations.values()].map(({ status }) => status.stage)).toEqual(Array(10).fill('Done'));
    expect(world.machines().map(({ config, born }) => config === born)).toEqual([true]);
  });
});
