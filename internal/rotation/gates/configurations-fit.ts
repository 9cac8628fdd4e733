import { type Context, isKnown } from '../context.ts';
import type { Blocker } from '../decision.ts';

/** Checks before the start that Ichor can edit every node's config, so that it never refuses one in mid-rotation. */
export function configurationsFit(context: Context): Blocker | undefined {
  for (const { name, talos } of context.observation.machines.filter(isKnown)) {
    const problem = talos.value.unfit;
    if (problem === undefined) continue;
    const message = `${name}: its config cannot be rotated: ${problem}`;
    return { reason: 'ConfigurationRefused', message, subject: { node: name } };
  }
  return undefined;
}
