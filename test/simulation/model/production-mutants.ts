import { BRISK, createMint } from '../../../internal/simulator/index.ts';
import { run, type Scenario } from '../harness/index.ts';
import { edit, type Mutant } from '../mutants/mutant.ts';
import { brisk, plain } from '../scenarios.ts';

/** A fault in product code, and a run of it that the model must not allow. */
export interface Followed {
  readonly mutant: Pick<Mutant, 'name' | 'edits'>;
  readonly scenarios: readonly Scenario[];
}

const SLOW = { ...plain('3+0', ['etcd']), timing: { ...BRISK, shutdown: [420_000, 420_000] as const } };

/** Finds the repeated request in a run without faults, because its number changes whenever the engine gains a call. */
async function refusedRepetition(): Promise<Scenario> {
  const { calls } = await run(SLOW, { mint: await createMint(2), checkers: [] });
  const at = calls.indexOf('Reboot cp2', calls.indexOf('Reboot cp2') + 1);
  return { ...SLOW, faults: [{ at, outcome: 'refused' }] };
}

/** The run in which a repeated reboot request is refused while the node takes seven minutes to shut down. */
export const REFUSED_REPETITION: Scenario = await refusedRepetition();

/** Bugs that the exploration once found in the product, planted again. */
const FOUND: readonly Followed[] = [
  {
    mutant: {
      name: 'a refused repetition of a reboot takes the marker away',
      edits: [
        edit('internal/engine/perform.ts', 'mark?.etcdRebooting !== undefined', 'mark?.etcdRestartedAt !== undefined'),
      ],
    },
    scenarios: [REFUSED_REPETITION],
  },
  {
    mutant: {
      name: 'a control plane gets its config before the previous one is verified',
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
