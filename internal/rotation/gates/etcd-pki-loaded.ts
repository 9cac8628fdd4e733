import { isBehind } from '../ca/behind.ts';
import { type Context, controlPlanes, isKnown } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { foundInstead } from '../proof.ts';

/**
 * Before a reboot, every control plane must have the stage's etcd certificates. A node that has reverted to an earlier
 * config gets them after the reboot.
 */
export function etcdPkiLoaded(context: Context): Blocker | undefined {
  const planes = controlPlanes(context).filter(isKnown);
  for (const target of context.targets.filter((each) => each.readAtStart)) {
    for (const machine of planes.filter((each) => !isBehind(context, each))) {
      const found = foundInstead(context, machine, target);
      if (found !== undefined)
        return { reason: 'EtcdPkiNotLoaded', message: `${machine.name}: ${found}`, machines: [machine.name] };
    }
  }
  return undefined;
}
