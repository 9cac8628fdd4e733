import { type Context, controlPlanes, firstAnswer } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { readyzFailure } from '../restart.ts';

/** Every kube-apiserver answers /readyz on its own node, not through a load balancer. */
export function apiServersReady(context: Context): Blocker | undefined {
  return firstAnswer(controlPlanes(context), (machine) => {
    const found = context.cutOff?.has(machine.name) ? undefined : readyzFailure(machine);
    const message = `kube-apiserver on ${machine.name}: ${found}; expected /readyz to answer ok`;
    return found === undefined ? undefined : { reason: 'ApiServerNotReady', message, machines: [machine.name] };
  });
}
