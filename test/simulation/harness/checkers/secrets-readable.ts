import { unreadableObjects } from '../../../../internal/simulator/index.ts';
import type { Checker } from '../run.ts';

/** S15: every API server that runs can read every stored object, with the keys that it read at its start. */
export function secretsReadable(): Checker {
  return {
    property: 'S15 encryption',
    check({ world }) {
      for (const machine of world.planes()) {
        if (machine.plane?.apiServer.isRunning !== true) continue;
        const [object] = unreadableObjects(world, machine);
        if (object === undefined) continue;
        return `the API server of ${machine.name} cannot read the ${object.resource.kind} ${object.name}, which is stored under ${object.key.name}`;
      }
      return undefined;
    },
  };
}
