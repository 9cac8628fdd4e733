import { describe, expect, it } from 'vitest';
import { anObservation, type ObservationOptions } from '../../../test/builders/rotation.ts';
import { isKnown } from '../context.ts';
import { contextOf } from '../tracks.ts';
import { isBehind, isTwoStagesBehind } from './behind.ts';

/** Whether the first node is behind the rotation, and whether it is two stages behind. */
function first(options: ObservationOptions) {
  const context = contextOf(anObservation({ targets: ['talos', 'etcd'], ...options }));
  const machine = context.observation.machines.find(isKnown);
  if (machine === undefined) throw new Error('no machine answers');
  return { isBehind: isBehind(context, machine), isTwoStagesBehind: isTwoStagesBehind(context, machine) };
}

describe("isBehind and isTwoStagesBehind, which compare a node's config with the stage of the rotation,", () => {
  it.each([
    ['Issuing', 'Issuing', false, false],
    ['Issuing', 'Dropping', false, false],
    ['Issuing', 'Accepting', true, false],
    ['Issuing', 'Before', true, true],
    ['Dropping', 'Accepting', true, true],
  ] as const)('measure the lag (stage %s, node at %s, behind: %s, by two: %s)', (stage, stands, behind, leftBehind) => {
    expect(first({ stage, stands })).toEqual({ isBehind: behind, isTwoStagesBehind: leftBehind });
  });

  it('judge a node by the target that is furthest behind', () => {
    const standing = { etcd: { stage: 'Before' as const } };

    expect(first({ stage: 'Issuing', standing })).toEqual({ isBehind: true, isTwoStagesBehind: true });
  });

  it.each([{ stage: 'Foreign' as const, why: 'another CA' }, { stage: 'NotConcerned' as const }])(
    'ignore a target that was changed outside Ichor or does not apply to the node: %j',
    (etcd) => {
      expect(first({ stage: 'Dropping', standing: { etcd } })).toEqual({ isBehind: false, isTwoStagesBehind: false });
    },
  );
});
