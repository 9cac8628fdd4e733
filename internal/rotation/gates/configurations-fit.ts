import { type Context, isKnown } from '../context.ts';
import type { Blocker } from '../decision.ts';

/** Checks before the start that Ichor can edit every node's config, so that it never refuses one in mid-rotation. */
export function configurationsFit(context: Context): Blocker | undefined {
  const node = context.observation.machines.filter(isKnown).find(({ talos }) => talos.value.unfit !== undefined);
  const message = `${node?.name}: its config cannot be rotated: ${node?.talos.value.unfit}`;
  return node && { reason: 'ConfigurationRefused', message, subject: { node: node.name } };
}
