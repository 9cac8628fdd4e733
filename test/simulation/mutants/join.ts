import { JOIN_TARGETS } from '../../../api/v1alpha1/index.ts';
import { rotation } from '../rotation-scenarios.ts';
import { edit, type Mutant } from './mutant.ts';

const TRACK = 'internal/rotation/join/track.ts';
const WITH_TALOS_CA = rotation('1+1', ['talos', ...JOIN_TARGETS]);

/** Faults in the rotation of the join secrets, and in the response to a leak. */
export const JOIN_MUTANTS: readonly Mutant[] = [
  {
    name: 'join: every control plane changes before the workers',
    row: 'S2',
    edits: [edit(TRACK, '  workersFirst,\n', '')],
    scenarios: [rotation('3+1', JOIN_TARGETS)],
  },
  {
    name: 'join: the old bootstrap token is revoked only at the end',
    row: 'S5',
    edits: [
      edit(TRACK, ' ?? revokeFirst(context)', ''),
      edit(TRACK, "isAtLeast(context.stage, 'Issuing') ? undefined : oldTokensRefused(context)", 'undefined'),
    ],
    scenarios: [WITH_TALOS_CA],
  },
  {
    name: 'join: an abort leaves the new secrets out of the bundle',
    row: 'S4',
    edits: [edit(TRACK, '  abort,\n', '  abort: () => undefined,\n')],
    scenarios: [{ ...WITH_TALOS_CA, happenings: [{ at: 3_000, what: 'delete' }] }],
  },
  {
    name: 'join: the old backup key is not kept',
    row: 'S4',
    edits: [edit('internal/engine/join/track.ts', 'await retireBackupKey(', 'void (')],
    scenarios: [rotation('1+0', JOIN_TARGETS)],
  },
  {
    name: 'join: pods keep a leaked CA',
    row: 'S6',
    edits: [edit('internal/rotation/ca/targets/kubernetes.ts', ' oldRootCaWithdrawn, ', ' ')],
    scenarios: [rotation('1+0', ['kubernetes'], { compromised: true })],
  },
];
