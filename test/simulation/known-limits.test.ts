import { describe, expect, it } from 'vitest';
import { JOIN_TARGETS } from '../../api/v1alpha1/index.ts';
import type { Aim } from './harness/call-classes.ts';
import { checkersFor, run, type Scenario } from './harness/index.ts';
import { keyRotation } from './key-scenarios.ts';
import { simulations } from './one-world.ts';
import OPEN_FINDINGS from './open-findings.json' with { type: 'json' };
import type { Outcome } from './ports/index.ts';
import { rotation } from './rotation-scenarios.ts';
import { brisk } from './scenarios.ts';
import { failuresOf } from './verdict.ts';

/** A run that is expected to fail a check. Once the product passes it, move it to `found-seeds.test.ts`. */
interface KnownLimit {
  readonly name: string;
  readonly fails: RegExp;
  readonly scenario: Scenario;
  readonly aim?: Aim;
}

/** Injects `outcome` into the first `count` calls whose name matches `pattern`. */
function first(count: number, pattern: RegExp, outcome: Outcome): Aim {
  let left = count;
  return ({ call }) => (pattern.test(call) && left-- > 0 ? outcome : undefined);
}

const ENCRYPTION = keyRotation('1+0', { targets: ['etcd-encryption'] });

const KNOWN_LIMITS: readonly KnownLimit[] = [
  {
    name: 'a node is reverted to an old config while Ichor is frozen in its last write',
    fails: /^O3 .* cp1 (cannot read|still accepts)/,
    scenario: {
      ...ENCRYPTION,
      ambush: {
        ...{ after: 'last-verification', skip: 0, kills: false },
        happenings: [{ at: 120_000, what: 'revert', machine: 'cp1', steps: 9 }],
      },
    },
    aim: first(1, /^store evidence/, 'pause'),
  },
  {
    name: 'a node is reverted to an old config after Done, just before the previous bundle is removed',
    fails: /^O1 .* removed from the store/,
    scenario: {
      seed: 9400005,
      controlPlanes: 1,
      workers: 0,
      talosVersion: '1.9.0',
      ambush: {
        after: 'verification',
        skip: 2,
        kills: true,
        happenings: [{ at: 407, what: 'revert', machine: 'cp1', steps: 1 }],
      },
      targets: [],
      spec: {
        type: 'Rotation',
        rotation: { targets: ['talos-token', 'bootstrap-token', 'cluster-identity'], compromised: false },
        restartWorkloads: 'Rolling',
        paused: false,
        previousBundle: 'Remove',
      },
      settings: { tokenWaitLimitMs: 60000 },
      shape: 'legacy',
      outcomes: ['refused', 'lost', 'late', 'twice', 'crash-before', 'crash-after', 'crash-late', 'pause'],
      faultRate: 0.03,
      happenings: [],
    },
  },
  {
    name: 'both the first and the repeated reboot request to a node are lost',
    fails: /^L1 .* reboot cp1 \(RebootOverdue\)/,
    scenario: brisk('1+0', ['etcd'], { operator: 'ordinary' }),
    aim: first(9, /^Reboot/, 'dropped'),
  },
  {
    name: 'with one control plane, a worker boots while the two have different Talos tokens',
    fails: /^L1 .* lend-token/,
    scenario: {
      ...rotation('1+1', JOIN_TARGETS),
      ambush: {
        ...{ after: 'apply', skip: 0, kills: true },
        happenings: [{ at: 30_000, what: 'reboot', machine: 'w1' }],
      },
      awayMs: 120_000,
    },
  },
];

describe('a known limit, which is expected to fail a check', () => {
  const { mint } = simulations();

  it.each(KNOWN_LIMITS)('still fails in this case: $name', async ({ fails, scenario, aim }) => {
    const result = await run(scenario, { mint: mint(), checkers: checkersFor(scenario), aim });

    expect(failuresOf(scenario, result)).toEqual([expect.stringMatching(fails)]);
  });
});

describe('a finding of the random search that is not fixed', () => {
  const { mint } = simulations();

  it.each(OPEN_FINDINGS)('still fails in this case: $name', async ({ fails, scenario }) => {
    const result = await run(scenario, { mint: mint(), checkers: checkersFor(scenario) });

    expect(failuresOf(scenario, result)).toContainEqual(expect.stringMatching(`^${fails} `));
  });
});
