import { expect, it } from 'vitest';
import { pendingStatus } from '../../../api/v1alpha1/index.ts';
import { lacksHealthCondition, withHealthCondition } from './health-conditions.ts';

const typesOf = ({ conditions }) => conditions.map(({ type, status }) => `${type}=${status}`);

it.each([
  ['Pending', 'ForeignOperation', ['Reconciling=True']],
  ['Pending', 'ClusterNotFound', ['Stalled=True']],
  ['Pending', 'NameReused', ['Stalled=True']],
  ['InProgress', 'AwaitingCredentials', ['Reconciling=True']],
  ['Paused', 'PausedByUser', ['Reconciling=True']],
  ['Paused', 'MachineUnknown', ['Stalled=True']],
  ['Completed', 'Completed', []],
])(
  "an operation's Reconciling and Stalled conditions depend only on its current phase and reason (%s, %s: %j)",
  (phase, reason, expected) => {
    const status = { ...pendingStatus(), observedGeneration: 1, phase, reason };

    for (const before of ['Paused', 'InProgress']) {
      const { conditions } = withHealthCondition({ ...status, phase: before, reason: 'CallFailed' }, 0);
      const written = withHealthCondition({ ...status, conditions }, 0);

      expect(typesOf(written)).toEqual(expected);
      expect(lacksHealthCondition(written)).toBe(false);
    }
    expect(lacksHealthCondition(status)).toBe(phase !== 'Completed');
  },
);
