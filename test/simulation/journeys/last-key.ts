import type { HeldSecret } from '../../../internal/rotation/leaks.ts';
import type { World } from '../../../internal/simulator/index.ts';
import { heldBy, lacksKey, membersOf } from './checks/facts.ts';
import type { Step } from './journey.ts';

/** Whether a step would destroy the last copy, on a node or in the store, of a key that an object in etcd needs. */
export function destroysLastKey(world: World, step: Step, stored: readonly HeldSecret[]): boolean {
  const losesStore = /^(lose-store|restore-store|revert-tracked|write-back)$/.test(step.do);
  const reverted = step.do === 'revert-node' ? step.node : undefined;
  const lost = step.do === 'replace-node' || step.do === 'lose-node' ? step.node : undefined;
  if (!losesStore && (reverted ?? lost) === undefined) return false;
  const onNodes = membersOf(world)
    .filter(({ name }) => name !== lost)
    .flatMap(({ name, config, born }) => heldBy({ name, config: name === reverted ? born : config }));
  return lacksKey(world, losesStore ? onNodes : [...onNodes, ...stored]);
}
