import { type Context, controlPlanes } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { vacancyOf } from '../membership/retirements.ts';
import { blamingLabel } from '../membership/role-labels.ts';
import { rebootsControlPlanes } from '../track.ts';

/**
 * Reboots need an odd number of control planes: two have no quorum while one is down, and any other even number means
 * that one is joining or leaving. The exception is a user who has retired one and chosen to finish without it. A single
 * control plane is allowed; the plan says that its API is unavailable while it reboots.
 */
export function etcdKeepsQuorum(context: Context): Blocker | undefined {
  return blamingLabel(context.observation, wrongCount(context));
}

function wrongCount(context: Context): Blocker | undefined {
  const count = controlPlanes(context).length;
  if (count === 0) return { reason: 'MachineListIncomplete', message: 'no control plane was found' };
  if (count % 2 === 1) return undefined;
  if (!rebootsControlPlanes(context)) return undefined;
  const vacancy = vacancyOf(context.observation.operation, count);
  if (vacancy?.choice === 'finish' && vacancy.retired.remaining === count) return undefined;
  return { reason: 'ClusterTransitioning', message: `there are ${count} control planes; expected an odd number` };
}
