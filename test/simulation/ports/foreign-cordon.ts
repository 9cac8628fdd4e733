import type { SimMachine } from '../../../internal/simulator/machine.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { CORDONED_BY } from '../../../pkg/kube/index.ts';

/** Someone else cordons a Node, or takes over Ichor's cordon by removing its annotation. Returns an undo function. */
export function cordonByOthers(world: World, { name, node }: SimMachine): () => void {
  if (node === undefined || node.isCordonForeign) return () => undefined;
  node.annotations = Object.fromEntries(Object.entries(node.annotations).filter(([key]) => key !== CORDONED_BY));
  const set = (isCordoned: boolean): void => {
    node.unschedulable = isCordoned;
    node.isCordonForeign = isCordoned;
    node.resourceVersion += 1;
    world.trace(`${name} ${isCordoned ? 'cordoned' : 'uncordoned'} by somebody else`);
  };
  set(true);
  return () => set(false);
}

/** Whether the Node has a cordon that only Ichor is responsible for removing. */
export function isCordonedByUs({ node }: SimMachine): boolean {
  return node?.unschedulable === true && !node.isCordonForeign;
}
