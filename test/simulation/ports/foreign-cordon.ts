import type { SimMachine } from '../../../internal/simulator/machine.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { CORDONED_BY } from '../../../pkg/kube/index.ts';

/** Somebody else cordons a Node; of a cordon of ours they remove the annotation, and it is theirs. Returns how they undo it. */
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

/** Whether its Node is cordoned, and nobody but us is to undo that. */
export function isCordonedByUs({ node }: SimMachine): boolean {
  return node?.unschedulable === true && !node.isCordonForeign;
}
