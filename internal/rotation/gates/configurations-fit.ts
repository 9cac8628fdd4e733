import { type Context, isKnown } from '../context.ts';
import type { Blocker } from '../decision.ts';

/** Before the start, every config can be changed. Later, the refusal would come after other nodes have changed. */
export function configurationsFit(context: Context): Blocker | undefined {
  const node = context.observation.machines.filter(isKnown).find(({ talos }) => talos.value.unfit !== undefined);
  const message = `${node?.name}: its config cannot be rotated: ${node?.talos.value.unfit}`;
  return node && { reason: 'ConfigurationRefused', message };
}
