import { isBehind } from '../ca/behind.ts';
import { type Context, controlPlanes, isKnown } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { foundInstead } from '../proof.ts';

/** Before a reboot, every control plane has the stage's etcd certificates. One that went back gets them afterwards. */
export function etcdPkiLoaded(context: Context): Blocker | undefined {
  const planes = controlPlanes(context).filter(isKnown);
  for (const target of context.targets.filter((each) => each.rolled)) {
    for (const machine of planes.filter((each) => !isBehind(context, each))) {
      const found = foundInstead(context, machine, target);
      if (found !== undefined)
        return { reason: 'EtcdPkiNotLoaded', message: `${machine.name}: ${found}`, machines: [machine.name] };
    }
  }
  return undefined;
}
