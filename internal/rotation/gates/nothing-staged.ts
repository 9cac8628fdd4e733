import { type Context, isKnown } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { unsavedConfig } from '../node-disk.ts';

/** Every node runs the config that it boots with next. An apply would overwrite a staged one, or make a trial permanent. */
export function nothingStaged(context: Context): Blocker | undefined {
  for (const { name, talos } of context.observation.machines.filter(isKnown)) {
    const message = unsavedConfig(name, talos.value);
    if (message !== undefined) return { reason: 'ForeignConfiguration', message, subject: { node: name } };
  }
  return undefined;
}
