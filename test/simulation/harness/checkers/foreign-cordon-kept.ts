import type { Checker } from '../run.ts';

/** Checks invariant S7, for Nodes: Ichor never removes a cordon that someone else set. */
export function foreignCordonKept(): Checker {
  return {
    property: 'S7 foreign cordon',
    check({ world }) {
      const undone = world.machines().find(({ node }) => node?.isCordonForeign === true && !node.unschedulable);
      return undone === undefined ? undefined : `${undone.name} was uncordoned while somebody else keeps it cordoned`;
    },
  };
}
