import { describe, expect, it } from 'vitest';
import { CA_TARGETS, JOIN_TARGETS, KEY_TARGETS, TARGETS } from '../../api/v1alpha1/index.ts';
import { MEASURED } from '../../internal/simulator/index.ts';
import { checkersFor, run, type Scenario } from './harness/index.ts';
import { keyRotation, TOKEN_WAIT } from './key-scenarios.ts';
import { simulations } from './one-world.ts';
import { isViewFault } from './ports/index.ts';
import { rotation } from './rotation-scenarios.ts';
import { brisk, plain } from './scenarios.ts';
import { failuresOf } from './verdict.ts';

/**
 * Shrunk scenarios that once failed in the random search, with their expected results. They are written out because the
 * scenario that a seed generates changes with the code.
 */
const FOUND: readonly (readonly [string, string, Scenario])[] = [
  [
    'a leak response has restarted every pod since the root CA bundle, and so skips the wait for it',
    'done',
    {
      seed: 7035,
      controlPlanes: 1,
      workers: 0,
      targets: ['kubernetes'],
      spec: {
        type: 'Rotation',
        rotation: { targets: ['kubernetes'], compromised: true },
        caRotation: { targets: ['kubernetes'] },
        restartWorkloads: 'Rolling',
      },
    },
  ],
  [
    'the only control plane is reverted after the last verification, and then cannot be read',
    'done',
    {
      seed: 9300081,
      controlPlanes: 1,
      workers: 0,
      targets: [],
      settings: { tokenWaitLimitMs: 60000 },
      ambush: {
        after: 'last-verification',
        skip: 0,
        kills: true,
        happenings: [{ at: 0, what: 'revert', machine: 'cp1', steps: 1 }],
      },
      outcomes: ['dropped', 'late', 'crash-before', 'taken-over'],
      faultRate: 0,
      spec: {
        type: 'KeyRotation',
        keyRotation: { targets: ['etcd-encryption', 'service-account'], provider: 'aesgcm', resources: ['configmaps'] },
        restartWorkloads: 'Never',
      },
      happenings: [
        { what: 'talos-view', is: 'malformed', call: 'bootId', at: 44896, forMs: 149122, share: 0.1, of: 'cp1' },
        { what: 'talos-view', is: 'refused', call: 'active', at: 33423, forMs: 28589, share: 0.1, of: 'cp1' },
        { what: 'talos-view', is: 'interrupted', call: 'etcd', at: 89598, forMs: 217577, share: 0.1 },
        { at: 21037, what: 'revert', machine: 'cp1', steps: 1, writes: false },
      ],
    },
  ],
  [
    'a control plane is replaced by an old one while workers drop the Kubernetes CA',
    'done',
    brisk('3+2', ['kubernetes'], {
      seed: 5_166,
      faults: [
        { call: 'store status Issuing ProvingMachine', nth: 4, outcome: 'crash-before' },
        { call: 'store status Issuing ProvingMachine', nth: 7, outcome: 'taken-over' },
        { call: 'store status Issuing ProvingMachine', nth: 8, outcome: 'taken-over' },
        { call: 'ApplyConfiguration w2', nth: 3, outcome: 'crash-before' },
      ],
      happenings: [{ at: 97_341, what: 'replace', machine: 'cp1', with: 'born', forMs: 23_332 }],
    }),
  ],
  [
    'a control plane restored from its original disk leads etcd and rejects a member, and the user follows the advice',
    'done',
    {
      ...plain('3+0', ['etcd'], 5_695),
      faults: [{ call: 'ApplyConfiguration cp3', nth: 2, outcome: 'pause' }],
      happenings: [
        { at: 317_078, what: 'restore', machine: 'cp2' },
        { at: 381_318, what: 'cut-off', machine: 'cp1', forMs: 30_809 },
      ],
    },
  ],
  [
    'an etcd member restored from its original disk keeps a replaced control plane from joining',
    'done',
    brisk('5+0', ['etcd'], {
      seed: 15_790,
      happenings: [
        { at: 70_094, what: 'restore', machine: 'cp4' },
        { at: 108_218, what: 'replace', machine: 'cp3', with: 'last', forMs: 109_912 },
      ],
    }),
  ],
  [
    'a control plane gets its old config while an abort rolls the CAs back',
    'gone',
    {
      seed: 27,
      controlPlanes: 1,
      workers: 0,
      targets: ['talos', 'kubernetes'],
      spec: {
        type: 'Rotation',
        rotation: {
          targets: ['talos', 'kubernetes', 'talos-token', 'bootstrap-token', 'cluster-identity'],
          compromised: true,
        },
        restartWorkloads: 'Never',
        paused: false,
        previousBundle: 'Remove',
        caRotation: { targets: ['talos', 'kubernetes'] },
      },
      settings: { tokenWaitLimitMs: 60000 },
      shape: 'legacy',
      happenings: [
        { at: 132217, what: 'revert', machine: 'cp1', steps: 1, writes: false },
        { at: 64786, what: 'delete' },
      ],
      faults: [
        { call: 'store status AwaitingCredentials WorkloadsListed', nth: 1, outcome: 'crash-before' },
        { call: 'ApplyConfiguration cp1', nth: 2, outcome: 'pause' },
      ],
    },
  ],
  [
    'the clock is set back between a restart of the workloads and the switch of the service-account key',
    'done',
    {
      seed: 114,
      controlPlanes: 3,
      workers: 2,
      targets: ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'],
      spec: {
        type: 'Rotation',
        rotation: {
          targets: [
            'talos',
            'kubernetes',
            'etcd',
            'kubernetes-aggregator',
            'etcd-encryption',
            'service-account',
            'talos-token',
            'bootstrap-token',
            'cluster-identity',
          ],
          compromised: false,
        },
        restartWorkloads: 'Rolling',
        paused: false,
        previousBundle: 'Remove',
        caRotation: { targets: ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'] },
        keyRotation: { targets: ['etcd-encryption', 'service-account'] },
      },
      settings: { tokenWaitLimitMs: 60_000 },
      happenings: [
        { at: 383_336, what: 'clock', byMs: -300_000 },
        { at: 16_307, what: 'kube-view', is: 'slow', call: 'configmaps', forMs: 107_307, share: 0.5 },
        { at: 248_693, what: 'pause', forMs: 60_000 },
      ],
      faults: [],
    },
  ],
  [
    'a worker joins during a slow observation of the cluster',
    'done',
    brisk('3+1', ['talos'], {
      seed: 3_803,
      happenings: [
        { at: 60_546, what: 'join', name: 'joined0' },
        { at: 1_396, what: 'talos-view', is: 'slow', forMs: 188_506, share: 0.02 },
      ],
    }),
  ],
  [
    'a control plane is reset a second after Ichor asked another one to reboot',
    'done',
    { ...plain('3+2', ['etcd'], 7_686), happenings: [{ at: 7_542, what: 'leave', machine: 'cp2', forMs: 39_779 }] },
  ],
  [
    'one of three control planes is reset and another is restored from its original disk',
    'done',
    {
      ...plain('3+0', ['etcd', 'kubernetes-aggregator'], 7_733),
      happenings: [
        { at: 368_034, what: 'restore', machine: 'cp3' },
        { at: 336_795, what: 'leave', machine: 'cp2', forMs: 24_740 },
        { at: 347_651, what: 'talos-view', is: 'refused', forMs: 34_542, share: 0.5 },
      ],
    },
  ],
  [
    'a key rotation is aborted while an API server restarts',
    'gone',
    {
      ...plain('3+2', [], 5_114),
      shape: 'legacy',
      spec: {
        type: 'KeyRotation',
        keyRotation: { targets: ['etcd-encryption', 'service-account'], provider: 'aesgcm', resources: ['configmaps'] },
      },
      happenings: [{ at: 24_614, what: 'delete' }],
    },
  ],
  [
    'a control plane is replaced by one whose bootstrap token has been revoked',
    'done',
    {
      ...rotation('3+1', JOIN_TARGETS),
      happenings: [{ at: 15_000, what: 'replace', machine: 'cp1', with: 'born', forMs: 20_000 }],
    },
  ],
  [
    'a disruption budget blocks the drain of the only remaining node, also between retries',
    'done',
    {
      ...rotation('1+1'),
      ...{ seed: 7_113, operator: 'frugal' },
      happenings: [{ at: 52_271, what: 'lose', machine: 'w1' }],
    },
  ],
  [
    'a control plane joins with its original config after the others have removed the leaked keys',
    'done',
    {
      ...rotation('3+1', TARGETS, { compromised: true }),
      seed: 8_125,
      happenings: [{ at: 148_342, what: 'replace', machine: 'cp2', with: 'born', forMs: 56_233 }],
    },
  ],
  [
    'an abort finds an API server that has restarted in its previous pod',
    'gone',
    {
      ...rotation('5+0', [...CA_TARGETS, ...KEY_TARGETS]),
      ...{ seed: 7_046, timing: MEASURED },
      happenings: [{ at: 35_650, what: 'delete' }],
    },
  ],
  [
    'an abort applies a config after a delayed API server stop, before the container restarts in its old pod',
    'gone',
    {
      ...rotation('3+2', TARGETS),
      ...{ seed: 32_349, timing: MEASURED },
      faults: [
        { call: 'POST /api/v1/namespaces/kube-system/secrets', nth: 1, outcome: 'twice' },
        {
          call: 'POST /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings',
          nth: 1,
          outcome: 'taken-over',
        },
        {
          call: 'POST /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings',
          nth: 2,
          outcome: 'dropped',
        },
        { call: 'PATCH configmaps', nth: 2, outcome: 'taken-over' },
        { call: 'PATCH configmaps', nth: 5, outcome: 'taken-over' },
        { call: 'PATCH configmaps', nth: 7, outcome: 'dropped' },
        { call: 'store status Accepting ApplyingConfiguration', nth: 8, outcome: 'taken-over' },
        { call: 'Restart kube-apiserver cp1', nth: 2, outcome: 'crash-late' },
      ],
      happenings: [{ at: 50_836, what: 'delete' }],
    },
  ],
  [
    'a key rotation is aborted while the kubelet of a rebooted control plane starts its static pods',
    'gone',
    {
      ...rotation('3+0', [...CA_TARGETS, ...KEY_TARGETS], { compromised: true, restartWorkloads: 'Rolling' }),
      ...{ seed: 100_292, timing: MEASURED },
      happenings: [
        { at: 219_838, what: 'delete' },
        { what: 'talos-view', is: 'throws', call: 'active', at: 41_205, forMs: 140_866, share: 1 },
      ],
    },
  ],
  [
    'the record of the join secrets is deleted before the rotation starts',
    'done',
    {
      ...rotation('1+0', [...KEY_TARGETS, ...JOIN_TARGETS]),
      faults: [{ call: 'POST /api/v1/namespaces/kube-system/secrets', nth: 1, outcome: 'pause' }],
      happenings: [{ at: 100_000, what: 'damage', to: 'gone', forMs: 100_000 }],
    },
  ],
  [
    'a restored control plane has been updated, and its etcd refuses one that someone reboots',
    'done',
    {
      ...rotation('3+1', [...CA_TARGETS, ...KEY_TARGETS]),
      ...{ seed: 120_265, timing: MEASURED, settings: TOKEN_WAIT },
      happenings: [
        { what: 'talos-view', is: 'throws', call: 'services', at: 23_457, forMs: 47_143, share: 1, of: 'cp2' },
        { at: 287_832, what: 'restore', machine: 'cp1' },
        { at: 295_083, what: 'cut-etcd' },
        { at: 331_846, what: 'upgrade', machine: 'cp2', to: '1.14.1' },
      ],
    },
  ],
  [
    'someone rotates the encryption key by hand, with a bootstrap Secret stored',
    'done',
    brisk('1+0', ['etcd'], {
      happenings: [
        { at: 1_000, what: 'rotate-key' },
        { at: 0, what: 'pause', forMs: 300_000 },
      ],
    }),
  ],
  [
    'a control plane is reverted just as another one removes a leaked encryption key',
    'done',
    {
      ...rotation('3+0', ['etcd-encryption'], { compromised: true }),
      ambush: {
        after: 'apply',
        skip: 6,
        kills: false,
        happenings: [{ at: 0, what: 'revert', machine: 'cp2', steps: 1 }],
      },
    },
  ],
  [
    'an abort would restart etcd on one of two members',
    'gone',
    {
      ...{ seed: 5_200_062, controlPlanes: 3, workers: 1, targets: CA_TARGETS },
      ...{ talosVersion: '1.15.0', shape: 'typed-etcd', virtualIp: true },
      ...{ faultRate: 0.08, outcomes: ['lost', 'dropped'], awayMs: 330_000 },
      happenings: [
        { at: 409_239, what: 'power-loss', machine: 'cp1', forMs: 83_202 },
        { at: 176_066, what: 'delete' },
        { at: 70_344, what: 'edit', machine: 'w1' },
        { at: 485_761, what: 'leave', machine: 'cp2', how: 'reset', forMs: 101_325 },
      ],
    },
  ],
  [
    'the only control plane is reverted after the old encryption key is removed, and writes a Secret',
    'done',
    {
      ...rotation('1+1', ['etcd-encryption']),
      ...{ seed: 6_300_293, awayMs: 30_000, operator: 'ordinary' },
      ambush: {
        ...{ after: 'bundle', skip: 0, kills: true },
        happenings: [{ at: 0, what: 'revert', machine: 'cp1', steps: 9, writes: true }],
      },
    },
  ],
  [
    'a worker copies the new Talos CA from a control plane that is reverted during an abort',
    'gone',
    {
      seed: 7200142,
      controlPlanes: 1,
      workers: 1,
      targets: ['talos'],
      spec: {
        type: 'Rotation',
        rotation: { targets: ['talos'], compromised: false },
        restartWorkloads: 'System',
        paused: false,
        previousBundle: 'Remove',
        caRotation: { targets: ['talos'] },
      },
      settings: { tokenWaitLimitMs: 60000, aggregatorSettleMs: 20000, authenticationWatchMs: 20000 },
      happenings: [],
      timing: {
        staticPodPoll: [500, 3000],
        podStop: [500, 1000],
        apiServerExit: [500, 2500],
        podStart: [1000, 2000],
        shutdown: [500, 1500],
        boot: [2000, 4000],
        etcdStart: [500, 1500],
        podsAfterBoot: [1000, 3000],
        eviction: [300, 1200],
      },
      awayMs: 30000,
      operator: 'ordinary',
      ambush: {
        after: 'apply',
        skip: 2,
        kills: true,
        happenings: [{ at: 0, what: 'delete' }],
        next: {
          after: 'apply',
          skip: 2,
          kills: true,
          happenings: [{ at: 0, what: 'revert', machine: 'cp1', steps: 1, writes: true }],
        },
      },
    },
  ],
  [
    'a control plane is off for seven minutes while no process runs',
    'done',
    {
      seed: 9500027,
      controlPlanes: 3,
      workers: 0,
      targets: ['talos'],
      spec: { restartWorkloads: 'Rolling' },
      happenings: [],
      awayMs: 600000,
      ambush: {
        after: 'verification',
        skip: 2,
        kills: true,
        happenings: [{ at: 0, what: 'power-loss', machine: 'cp2', forMs: 433007 }],
      },
      talosVersion: '1.14.1',
      faults: [],
    },
  ],
];

describe('regressions from the random fault search', () => {
  const { mint } = simulations();

  it.each(FOUND)('no invariant is violated when %s (expected result: %s)', async (_story, end, scenario) => {
    const result = await run(scenario, { mint: mint(), checkers: checkersFor(scenario) });

    expect(failuresOf(scenario, result)).toEqual([]);
    expect(result.end).toBe(end);
    // The verdict lets a fault with a `share` miss every read, as in a random scenario. A pinned one must fire.
    expect((scenario.happenings ?? []).filter(isViewFault).filter((each) => !result.firedViews.has(each))).toEqual([]);
  });

  it.each([
    ['the last write of kube-root-ca.crt lands late', plain('1+0', ['kubernetes']), /^PATCH configmaps/, 4, 'late'],
    [
      'the lock is taken over between the staged apply and the reboot',
      { ...rotation('1+0', ['talos-token']), talosVersion: '1.9.0', shape: 'legacy' },
      /^ApplyConfiguration/,
      1,
      'taken-over',
    ],
  ] as const)('a rotation completes despite a delayed call: %s', async (_story, undisturbed, call, nth, outcome) => {
    const { calls } = await run(undisturbed, { mint: mint(), checkers: [] });
    const at = calls.flatMap((name, index) => (call.test(name) ? index : []))[nth - 1];
    const scenario = { ...undisturbed, faults: [{ at, outcome, delayMs: 25_000 }] };
    const result = await run(scenario, { mint: mint(), checkers: checkersFor(scenario) });

    expect(failuresOf(scenario, result)).toEqual([]);
    expect(result.end).toBe('done');
  });

  it.each(['store status Accepting CordoningControlPlane', 'POST eviction'])(
    'a leak response drains the node although it froze for longer than the drain timeout at %s',
    async (call) => {
      const leak = rotation('1+1', ['etcd'], { compromised: true });
      const scenario = { ...leak, faults: [{ call, nth: 1, outcome: 'pause' }] };
      const result = await run(scenario, { mint: mint(), checkers: checkersFor(scenario) });

      expect(failuresOf(scenario, result)).toEqual([]);
      expect(result.end).toBe('done');
    },
  );

  it('the rotation completes if the only control plane is reverted while the new keys are saved', async () => {
    const undisturbed = keyRotation('1+0', { targets: ['etcd-encryption'] });
    const { world } = await run(undisturbed, { mint: mint(), checkers: [] });
    const saving = world.lines.find(({ what }) => what.endsWith('store bundle'));
    const scenario = {
      ...undisturbed,
      faults: [{ at: Number(saving.what.split(' ')[1]), outcome: 'pause' }],
      happenings: [{ at: saving.at + 60_000, what: 'revert', machine: 'cp1', steps: 9, writes: false }],
    };
    const result = await run(scenario, { mint: mint(), checkers: checkersFor(scenario) });

    expect(failuresOf(scenario, result)).toEqual([]);
    expect(result.end).toBe('done');
  });
});
