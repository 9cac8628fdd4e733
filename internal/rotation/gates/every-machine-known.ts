import { CLOCKS_DIFFER } from '../../../pkg/pki/errors.ts';
import type { Context } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { wrongExclusion } from '../excluded.ts';
import type { MachineObservation } from '../observation.ts';

/** A machine that does not answer is unknown: nothing is done, and nothing counts as done, while there is one. */
export function everyMachineKnown(context: Context): Blocker | undefined {
  const blocker = wrongExclusion(context) ?? firstUnknown(context);
  // Later, a wrong clock is usually that of a node that has just booted, and waiting fixes it.
  const isClock = context.stage === 'Pending' && blocker?.message.includes(CLOCKS_DIFFER);
  return blocker && isClock ? { ...blocker, reason: 'ClocksDisagree' } : blocker;
}

function firstUnknown(context: Context): Blocker | undefined {
  const { machines, machinesIncomplete, strayNodes = [] } = context.observation;
  // A Node that was left behind also explains what is wrong with the machine that took its address.
  if (machinesIncomplete !== undefined && strayNodes.length > 0)
    return { reason: 'MachineListIncomplete', message: machinesIncomplete };
  for (const machine of machines) {
    const blocker = whyUnknown(machine);
    if (blocker !== undefined) return blocker;
  }
  if (machinesIncomplete === undefined && !machines.some((machine) => machine.role === 'controlplane')) {
    return { reason: 'MachineListIncomplete', message: 'no control plane was found' };
  }
  if (machinesIncomplete !== undefined) return { reason: 'MachineListIncomplete', message: machinesIncomplete };
  return undefined;
}

/** Why a machine could not be read, by what a person should do about it. */
export function whyUnknown({ name, address, talos }: MachineObservation): Blocker | undefined {
  if (talos.known) return undefined;
  const found = { message: `${name} (${address}): ${talos.message}`, machines: [name] };
  if (talos.why === 'untrusted') return { reason: 'MachineUntrusted', ...found };
  if (talos.why === 'maintenance') return { reason: 'MachineInMaintenance', ...found };
  return { reason: 'MachineUnknown', ...found };
}
