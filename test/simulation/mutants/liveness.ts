import { brisk, plain } from '../scenarios.ts';
import { edit, type Mutant } from './mutant.ts';

const REBOOTING = 'internal/rotation/reboot/rebooting.ts';

const TALOS = brisk('1+0', ['talos']);
const ETCD = brisk('3+0', ['etcd']);
/** cp3 loses power during its own reboot. */
const NEVER_RETURNS = brisk('3+0', ['etcd'], {
  expect: 'blocked',
  happenings: [{ at: 17_000, what: 'power-loss', machine: 'cp3', forMs: 86_400_000 }],
});

/** One mutant for each liveness invariant. */
export const LIVENESS_MUTANTS: readonly Mutant[] = [
  {
    invariant: 'L1',
    name: 'a single control plane is refused',
    edits: [
      edit(
        'internal/rotation/gates/etcd-keeps-quorum.ts',
        'if (count % 2 === 1) return undefined;',
        'if (count % 2 === 1 && count > 1) return undefined;',
      ),
    ],
    scenarios: [brisk('1+0', ['etcd'])],
  },
  {
    invariant: 'L3',
    name: 'a lost reply is awaited for ten minutes',
    edits: [edit('internal/rotation/context.ts', 'quiescenceMarginMs: 10_000', 'quiescenceMarginMs: 600_000')],
    scenarios: [4, 5, 6, 7, 8, 9, 10, 11, 12].map((at) => ({
      ...plain('1+0', ['talos']),
      faults: [{ at, outcome: 'crash-late', delayMs: 5_000 }],
    })),
  },
  {
    invariant: 'L4',
    name: 'a wait polls twenty times a second',
    edits: [edit('internal/engine/waiting.ts', 'return Math.max(decision.recheckAfterMs, ', 'return Math.max(50, ')],
    scenarios: [ETCD],
  },
  {
    invariant: 'L5',
    name: 'a node that never returns is awaited silently',
    edits: [edit(REBOOTING, '> context.settings.rebootDeadlineMs;', '> 1_000 * context.settings.rebootDeadlineMs;')],
    scenarios: [NEVER_RETURNS],
  },
  {
    invariant: 'L6',
    name: 'an abort that comes too late is not reported',
    edits: [
      edit('internal/rotation/abort.ts', "conditionOf(context, 'DeletionHeld')?.status === 'True'", "message !== ''"),
    ],
    scenarios: [{ ...ETCD, happenings: [{ at: 60_000, what: 'delete' }] }],
  },
  {
    invariant: 'L7',
    name: 'a completed operation is written again',
    edits: [
      edit(
        'internal/engine/report/report.ts',
        'return !tellsTheSame(before, after);',
        "return after.phase === 'Completed' || !tellsTheSame(before, after);",
      ),
    ],
    scenarios: [TALOS],
  },
  {
    invariant: 'L8',
    name: 'a reboot that is overdue holds its marker silently',
    edits: [edit(REBOOTING, '> context.settings.rebootDeadlineMs;', '> 1_000 * context.settings.rebootDeadlineMs;')],
    scenarios: [NEVER_RETURNS],
  },
  {
    invariant: 'L9',
    name: 'the next rotation starts although a node has reverted',
    edits: [
      edit(
        'internal/rotation/gates/bundle-is-this-clusters.ts',
        "if (standing.stage === 'Before' || standing.stage === 'NotConcerned') continue;",
        "if (standing.stage !== 'Accepting') continue;",
      ),
    ],
    scenarios: [
      brisk('3+0', ['kubernetes-aggregator'], { afterwards: [{ at: 1_000, what: 'restore', machine: 'cp2' }] }),
    ],
  },
  {
    invariant: 'L11',
    name: 'the hand-off is not awaited',
    edits: [edit('internal/rotation/stages.ts', 'repaired, acknowledged,', 'repaired,')],
    scenarios: [TALOS],
  },
  {
    invariant: 'L12',
    name: 'a lost control plane has no remedy',
    edits: [edit('internal/rotation/remedies/nodes.ts', ': withoutControlPlane(context, node);', ': [];')],
    scenarios: [{ ...ETCD, operator: 'ordinary', happenings: [{ at: 70_000, what: 'lose', machine: 'cp2' }] }],
  },
];
