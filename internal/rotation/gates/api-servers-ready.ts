import { type Context, controlPlanes } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { readyzFailure } from '../restart.ts';

/** Every kube-apiserver answers /readyz on its own machine, never through a load balancer. */
export function apiServersReady(context: Context): Blocker | undefined {
  for (const machine of controlPlanes(context)) {
    const found = context.cutOff?.has(machine.name) ? undefined : readyzFailure(machine);
    if (found === undefined) continue;
    return {
      reason: 'ApiServerNotReady',
      message: `kube-apiserver on ${machine.name}: ${found}; expected /readyz to answer ok`,
      machines: [machine.name],
    };
  }
  return undefined;
}
