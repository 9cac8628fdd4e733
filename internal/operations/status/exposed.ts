import { TARGETS } from '../../../api/v1alpha1/index.ts';
import type { ExposedSecret } from '../../engine/leaks/exposure.ts';
import { someNames } from '../../rotation/names.ts';

/** One sentence for each group of nodes that hold the same leaked secrets. */
export function exposedLines(exposed: readonly ExposedSecret[]): string[] {
  return [...Map.groupBy(exposed, ({ nodes }) => someNames(nodes))].map(
    ([nodes, group]) => `the leaked ${targetsOf(group).join(', ')} on ${nodes}`,
  );
}

/** The ichor commands that remove the leaked secrets: a repair for those that were replaced, a rotation for the others. */
export function exposureCommands(exposed: readonly ExposedSecret[]): string[] {
  const inUse = targetsOf(exposed.filter(({ isCurrent }) => isCurrent));
  return [
    ...(exposed.some(({ isCurrent }) => !isCurrent) ? ['config apply'] : []),
    ...(inUse.length > 0 ? [`cluster rotate --only ${inUse.join(',')} --compromised`] : []),
  ];
}

function targetsOf(exposed: readonly ExposedSecret[]): string[] {
  return TARGETS.filter((target) => exposed.some((each) => each.target === target));
}
