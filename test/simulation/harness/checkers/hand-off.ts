import { HANDOFF_ANNOTATION, handoffToken } from '../../../../api/v1alpha1/index.ts';
import type { Checker } from '../run.ts';

/**
 * Checks invariant L11: if users' credentials depend on a CA, the new CA issues nothing until a user acknowledges the
 * hand-off.
 */
export function handOff(): Checker {
  let isAsked = false;
  return {
    property: 'L11 hand-off',
    check({ operation, scenario }) {
      const stage = operation?.status.stage;
      if (operation === undefined || stage !== 'Issuing' || isAsked) return undefined;
      isAsked = true;
      if (!scenario.targets.some((target) => target === 'talos' || target === 'kubernetes')) return undefined;
      const given = operation.metadata.annotations[HANDOFF_ANNOTATION];
      return given === handoffToken(operation.status.caRotation) ? undefined : 'issuing began before the hand-off';
    },
  };
}
