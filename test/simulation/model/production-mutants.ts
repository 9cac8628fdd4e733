import { BRISK } from '../../../internal/simulator/index.ts';
import type { Scenario } from '../harness/index.ts';
import { edit, type Mutant } from '../mutants/mutant.ts';
import { brisk, plain } from '../scenarios.ts';

/** A fault in product code, and a run of it that the model must not allow. */
export interface Followed {
  readonly mutant: Pick<Mutant, 'name' | 'edits'>;
  readonly scenarios: readonly Scenario[];
}

const SLOW = { ...plain('3+0', ['etcd']), timing: { ...BRISK, shutdown: [420_000, 420_000] as const } };

/** Bugs that the exploration once found in the product, planted again. */
const FOUND: readonly Followed[] = [
  {
    mutant: {
      name: 'a refused repetition of a reboot takes the marker away',
      edits: [
        edit('internal/engine/perform.ts', 'mark?.etcdRebooting !== undefined', 'mark?.etcdRestartedAt !== undefined'),
      ],
    },
    // Ichor repeats the request for cp2's second reboot while the node takes seven minutes to shut down.
    scenarios: [{ ...SLOW, faults: [{ at: 27, outcome: 'refused' }] }],
  },
  {
    mutant: {
      name: 'a control plane is told while another one that was told is not proved',
      edits: [
        edit(
          'internal/rotation/pass.ts',
          'if (waiting !== undefined) return waiting;',
          'if (waiting !== undefined && pending.length === 0) return waiting;',
        ),
      ],
    },
    scenarios: [brisk('3+0', ['etcd'])],
  },
];

/** Every planted bug that the model must reject. */
export const FOLLOWED: readonly Followed[] = [
  {
    mutant: {
      name: 'no node reboots in Accepting',
      edits: [
        edit(
          'internal/rotation/stages.ts',
          'Accepting: [alongside, ...ROLLOUT]',
          'Accepting: [alongside, pass, proved, settled]',
        ),
      ],
    },
    scenarios: [brisk('3+0', ['etcd'])],
  },
  {
    mutant: {
      name: 'a node reboots without its marker',
      edits: [edit('internal/rotation/reboot/roll.ts', '    etcdRebooting: machine.name,\n', '')],
    },
    scenarios: [brisk('3+0', ['etcd'])],
  },
  ...FOUND,
];

/** The run in which a repeated reboot request is refused while the node shuts down. */
export const REFUSED_REPETITION: Scenario = FOUND[0]?.scenarios[0] ?? SLOW;
