import { unreadableObjects } from '../../../../internal/simulator/index.ts';
import type { Checker } from '../run.ts';
import { revertsOf } from './reverts.ts';

/**
 * S15: every running API server can read every stored object. It may lack a key that someone's revert took from it, or
 * one that no API server of this cluster has ever had.
 */
export function secretsReadable(): Checker {
  const loaded = new Set<string>();
  return {
    property: 'S15 encryption',
    check(moment) {
      const { world } = moment;
      const reverts = revertsOf(moment);
      for (const { secret } of world.planes().flatMap(({ plane }) => plane?.apiServer.storageKeys ?? []))
        loaded.add(secret);
      for (const machine of world.planes()) {
        if (machine.plane?.apiServer.isRunning !== true) continue;
        const object = unreadableObjects(world, machine).find(
          ({ key }) => (key.provider === 'identity' || loaded.has(key.secret)) && !reverts.mayLack(machine, key),
        );
        if (object === undefined) continue;
        return `the API server of ${machine.name} cannot read the ${object.resource.kind} ${object.name}, which is stored under ${object.key.name}`;
      }
      return undefined;
    },
  };
}
