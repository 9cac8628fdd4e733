import type { Checker } from '../run.ts';

/** S7, for Nodes: a cordon that is somebody else's is never undone by us. */
export function foreignCordonKept(): Checker {
  return {
    property: 'S7 foreign cordon',
    check({ world }) {
      const undone = world.machines().find(({ node }) => node?.isCordonForeign === true && !node.unschedulable);
      return undone === undefined ? undefined : `${undone.name} was uncordoned while somebody else keeps it cordoned`;
    },
  };
}
