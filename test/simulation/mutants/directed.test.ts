import { describe, expect, it } from 'vitest';
import { JOIN_TARGETS } from '../../../api/v1alpha1/index.ts';
import { createMint } from '../../../internal/simulator/index.ts';
import { clusterWith, KEY, POSTGRES, PROMETHEUS, REBOOTS, VAULT } from '../applications/builders.ts';
import { run, type Scenario } from '../harness/index.ts';
import { journey } from '../journeys/found.ts';
import type { Patch } from '../patched.ts';
import { rotation } from '../rotation-scenarios.ts';
import { brisk, plain } from '../scenarios.ts';
import { replay } from './hunt.ts';
import { edit } from './mutant.ts';

/** A planted bug, a run that triggers it, and the check that must detect it. */
interface Directed extends Patch {
  readonly run: Parameters<typeof replay>[0];
  readonly fails: RegExp;
}

const EARLY = { applies: 1, laterMs: 0 };
const JOIN = ['bootstrap-token', 'cluster-identity'] as const;

/** Makes a run exceed its fault budget without changing the cluster: it reverts a config that has not changed yet. */
const OVER_BUDGET = { happenings: [{ at: 0, what: 'revert', machine: 'cp1', steps: 9 }] } as const;

/**
 * A rotation in which one action both stages a config and reboots, because Talos 1.9 loads a new token only at boot.
 */
const STAGED: Scenario = {
  ...rotation('1+0', ['talos-token']),
  talosVersion: '1.9.0',
  shape: 'legacy',
  ...OVER_BUDGET,
};
const { calls } = await run(STAGED, { mint: await createMint(2), checkers: [] });

const DROPS_TARGET = edit(
  'internal/rotation/join/state.ts',
  'targets.includes(target));',
  "targets.includes(target) && target !== 'cluster-identity');",
);

const REPLACES_DATABASES = edit(
  'internal/rotation/workloads/verdict.ts',
  'facts.dataPods !== undefined && !facts.isDataErased',
  'false',
);

const NEVER_ASKS = edit('internal/rotation/reboot/losses.ts', "status.stage === 'Pending'", 'false');

const NEVER_HOLDS = edit('internal/rotation/workloads/switch-hold.ts', '!isUrgent(operation)', 'false');

const DIRECTED: readonly Directed[] = [
  {
    name: 'an abort discards the new CA without a rollback',
    edits: [edit('internal/rotation/ca/abandon.ts', 'takeBack(context) ?? ', '')],
    run: brisk('1+0', ['talos'], {
      ambush: { after: 'apply', skip: 0, kills: true, happenings: [{ at: 0, what: 'delete' }] },
    }),
    fails: /^O3 .* accepts a talos secret that the store lacks/,
  },
  {
    name: 'the new Kubernetes CA issues without the wait for pods that are older than the root CA bundle',
    edits: [
      edit('internal/rotation/ca/targets/kubernetes.ts', 'workloadsRestarted, rootCaProjected]', 'workloadsRestarted]'),
    ],
    run: plain('1+0', ['kubernetes']),
    fails: /^S1 running pods trust/,
  },
  {
    name: 'the advice reboots a working etcd member while another is down',
    edits: [edit('internal/rotation/reboot/quorum.ts', 'votersOf(context) <= 2', 'true')],
    run: brisk('3+0', ['kubernetes'], {
      operator: 'ordinary',
      happenings: [
        { at: 0, what: 'bad-config', machine: 'cp1', stops: 'kube-apiserver', by: 'cas' },
        { at: 60_000, what: 'etcd-stop', machine: 'cp3', forMs: 240_000 },
        { at: 330_000, what: 'delete' },
      ],
    }),
    fails: /^O4 every advised reboot .* reboot cp1 /,
  },
  {
    name: 'apid is not restarted',
    edits: [edit('internal/rotation/ca/targets/talos.ts', 'Finalizing: [apidRestarted]', 'Finalizing: []')],
    run: brisk('1+0', ['talos']),
    fails: /^O3 old connections end/,
  },
  {
    name: 'beyond the fault budget, an apply changes a setting',
    edits: [
      edit(
        'internal/engine/act/apply.ts',
        'rendered(() => render(before, options));',
        "rendered(() => render(before, options)).replace('certSANs: []', 'certSANs: [other]');",
      ),
    ],
    run: brisk('1+0', ['talos'], OVER_BUDGET),
    fails: /^S7 /,
  },
  {
    name: 'beyond the fault budget, a node reboots without a drain',
    edits: [edit('internal/rotation/reboot/roll.ts', '!drainsNodes(context.observation)', 'true')],
    run: brisk('1+0', ['etcd'], OVER_BUDGET),
    fails: /^S11 .* not cordoned/,
  },
  {
    name: 'beyond the fault budget, a process without its lock requests a reboot',
    edits: [edit('internal/engine/act/apply.ts', 'await actor.ports.store.checkLock();', '')],
    run: { ...STAGED, faults: [{ at: calls.indexOf('ApplyConfiguration cp1'), outcome: 'taken-over' }] },
    fails: /^S12 /,
  },
  {
    name: 'beyond the fault budget, the hand-off is skipped',
    edits: [edit('internal/rotation/ca/stages/awaiting-credentials.ts', ' && given === expected', '')],
    run: brisk('1+0', ['talos'], OVER_BUDGET),
    fails: /^L11 /,
  },
  {
    name: 'a rotation that is resumed has left out a target',
    edits: [DROPS_TARGET],
    run: journey([{ do: 'rotate', only: JOIN, stop: EARLY }]),
    fails: /^success-is-true: .* old cluster-identity/,
  },
  {
    name: 'the response to a leak that is run again has left out a target',
    edits: [DROPS_TARGET],
    run: journey([{ do: 'leak', only: JOIN, stop: EARLY }, { do: 'repeat' }]),
    fails: /^success-is-true: .* old cluster-identity/,
  },
  {
    name: 'a worker that was left out is named in the progress, but not in the result',
    edits: [edit('internal/rotation/membership/excluded-workers.ts', 'leftOut.join() !== recorded.join()', 'false')],
    run: journey(
      [
        { do: 'cut-off', node: 'w1' },
        { do: 'rotate', only: ['bootstrap-token'], excludes: true },
      ],
      { workers: 1 },
    ),
    fails: /^success-is-true: .* w1 still has/,
  },
  {
    name: 'a leak response that starts late serves the worker that an earlier one excluded',
    edits: [edit('internal/rotation/membership/approvals.ts', ' || distrusted?.includes(node.name)', '')],
    run: journey(
      [
        { do: 'cut-off', node: 'w1' },
        { do: 'leak', only: ['kubernetes-aggregator'], excludes: true },
        { do: 'leak', only: ['talos-token'] },
        { do: 'export' },
      ],
      { workers: 1 },
      'controller',
    ),
    fails: /^excluded-get-nothing: w1 /,
  },
  {
    name: 'the response to a leak waits at the hand-off of another operation',
    edits: [edit('internal/operations/recovery/escalate.ts', 'await store.deleteOperation(name)', 'void 0')],
    run: journey(
      [
        { do: 'rotate', only: ['talos'], stop: 'hand-off' },
        { do: 'leak', only: JOIN_TARGETS },
      ],
      {},
      'controller',
    ),
    fails: /^leak-starts-alone/,
  },
  {
    name: 'the status advises a repair that an outdated store may not run',
    edits: [
      edit(
        'internal/operations/recovery/next-step.ts',
        'return outdatedStep(facts, nodes.outdated, nodes.unordered)',
        "return toRepair('Bring the nodes back to the bundle.').advice",
      ),
    ],
    run: journey([
      { do: 'rotate', only: ['bootstrap-token'] },
      { do: 'restore-store', back: 1 },
    ]),
    fails: /^advice-is-accepted/,
  },
  {
    name: 'a new CA replaces a pod with a database in an emptyDir',
    edits: [REPLACES_DATABASES],
    run: clusterWith('1+0', [PROMETHEUS]),
    fails: /^W9 /,
  },
  {
    name: 'a new token key replaces a pod with a database in an emptyDir',
    edits: [REPLACES_DATABASES],
    run: clusterWith('1+0', [PROMETHEUS], { flags: KEY }),
    fails: /^W9 /,
  },
  {
    name: 'reboots erase a database without a question',
    edits: [NEVER_ASKS],
    run: clusterWith('1+0', [PROMETHEUS], { flags: REBOOTS }),
    fails: /^W9 /,
  },
  {
    name: "the new CA issues before an operator's pods and Vault have restarted",
    edits: [NEVER_HOLDS],
    run: clusterWith('1+0', [POSTGRES, VAULT]),
    fails: /^W10 /,
  },
];

describe('a planted bug, in a scenario that is written to trigger it,', () => {
  it.each(DIRECTED.map((bug) => [bug.name, bug] as const))('is detected by the expected check: %s', (_, bug) => {
    expect(replay(bug.run, { name: bug.name, edits: bug.edits })).toMatch(bug.fails);
    expect(replay(bug.run)).toBeUndefined();
  });
});
