import { encryptionKey } from '../../../internal/engine/leaks/held.ts';
import type { HeldSecret } from '../../../internal/rotation/leaks.ts';
import { storedObjects, type World } from '../../../internal/simulator/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { has, heldBy, membersOf } from './checks/facts.ts';
import type { Step } from './journey.ts';

/** Whether a step would leave neither a node nor the store with a key that an object needs. */
export function destroysLastKey(world: World, step: Step, stored: readonly HeldSecret[]): boolean {
  const losesStore = step.do === 'lose-store' || step.do === 'restore-store';
  const reverted = step.do === 'revert-node' ? step.node : undefined;
  const lost = step.do === 'replace-node' || step.do === 'lose-node' ? step.node : undefined;
  if (!losesStore && (reverted ?? lost) === undefined) return false;
  const onNodes = membersOf(world)
    .filter(({ name }) => name !== lost)
    .flatMap(({ name, config, born }) => heldBy({ name, config: name === reverted ? born : config }));
  const left = losesStore ? onNodes : [...onNodes, ...stored];
  return storedObjects(world).some(
    ({ key }) => key.provider !== 'identity' && !has(left, encryptionKey(Secret.of('encryption-key', key.secret))),
  );
}
