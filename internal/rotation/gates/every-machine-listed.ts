import { anyTarget, type Context } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { isExcluded, unlistedWorkers } from '../membership/participation.ts';

/**
 * Every machine has a Node. One without it would keep the old CAs and lose access in Dropping. Discovery may be off or
 * out of date, so only a machine that answers counts.
 */
export function everyMachineListed(context: Context): Blocker | undefined {
  const { operation, unlisted, join } = context.observation;
  // Targets that only control planes hold need no check: etcd's member list shows every control plane.
  const concernsAll = join !== undefined || anyTarget(context, (target) => target.concerns === 'all');
  if (unlisted === undefined || !concernsAll) return undefined;
  if (!unlisted.known) {
    const message = `cannot query discovery for machines without a Node: ${unlisted.message}`;
    return unlisted.why === 'unreachable' ? { reason: 'MachineListIncomplete', message } : undefined;
  }
  const found = unlistedWorkers(context.observation).filter((each) => !isExcluded(operation, each));
  if (found.length === 0) return undefined;
  const names = found.map(({ name, address }) => `${name} (${address})`).join(', ');
  const message = `discovery lists cluster members without a Node: ${names}; Ichor cannot rotate such a machine, for example a worker without Kubernetes or with skipNodeRegistration`;
  return { reason: 'MachineListIncomplete', message };
}
