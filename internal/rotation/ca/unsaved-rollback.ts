import { type Context, isKnown, type KnownMachine } from '../context.ts';
import type { Blocker } from '../decision.ts';

/**
 * The nodes that Ichor has changed, and that would boot with another config than they run. Talos confirms an apply even
 * if it cannot write the STATE partition.
 */
export function unsavedRollbacks({ observation, status }: Context): KnownMachine[] {
  return observation.machines.filter(isKnown).filter(({ name, talos }) => {
    const { configDigest, keptDigest = configDigest, stateProblem } = talos.value;
    const isUnsaved = keptDigest !== configDigest || stateProblem !== undefined;
    return isUnsaved && status.applied.some(({ machine }) => machine === name);
  });
}

/** Names such a node, and says what follows. */
export function unsavedText({ name }: KnownMachine): string {
  return `${name} has not saved its rollback to its STATE partition, and may boot with the new CAs`;
}

/** The blocker for the first of these nodes. */
export function saving([node]: readonly KnownMachine[]): Blocker | undefined {
  if (node === undefined) return undefined;
  const awaits = `waiting for ${node.name} to save its config`;
  return { reason: 'StateUnhealthy', message: unsavedText(node), awaits, machines: [node.name] };
}
