import { type Context, isKnown } from '../context.ts';
import type { Blocker } from '../decision.ts';

/** Every node can save a config. Talos accepts one even if STATE has failed, and loses it at the next boot. */
export function stateHealthy(context: Context): Blocker | undefined {
  const node = context.observation.machines.filter(isKnown).find(({ talos }) => talos.value.stateProblem);
  const message = `${node?.name} cannot save its config: the STATE volume ${node?.talos.value.stateProblem}`;
  return node && { reason: 'StateUnhealthy', message, subject: { node: node.name } };
}
