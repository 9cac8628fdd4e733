import { unreadableObjects } from '../../../../internal/simulator/index.ts';
import type { Checker } from '../run.ts';
import { revertsOf } from './reverts.ts';

/** S15: every running API server can read every stored object, unless someone's revert took that key from it. */
export function secretsReadable(): Checker {
  return {
    property: 'S15 encryption',
    check(moment) {
      const { world } = moment;
      const reverts = revertsOf(moment);
      for (const machine of world.planes()) {
        if (machine.plane?.apiServer.isRunning !== true) continue;
        const object = unreadableObjects(world, machine).find(({ key }) => !reverts.mayLack(machine, key));
        if (object === undefined) continue;
        return `the API server of ${machine.name} cannot read the ${object.resource.kind} ${object.name}, which is stored under ${object.key.name}`;
      }
      return undefined;
    },
  };
}
