import type { Context } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { wrongExclusion } from '../membership/exclusions.ts';
import { blamingLabel } from '../membership/role-labels.ts';
import type { MachineObservation } from '../observation.ts';

/** Nothing is changed, and nothing counts as verified, while a node cannot be read. */
export function everyMachineKnown(context: Context): Blocker | undefined {
  const { machines, clocksDiffer } = context.observation;
  const blocker = firstUnknown(context);
  const first = machines.find(({ talos }) => !talos.known)?.talos;
  // Report ClocksDisagree only before the start. Later, a wrong clock is usually that of a node that has just booted,
  // and waiting fixes it.
  const isClock =
    context.stage === 'Pending' && (first?.known === false ? first.blamesClock === 'certainly' : clocksDiffer);
  return wrongExclusion(context) ?? (blocker && isClock ? { ...blocker, reason: 'ClocksDisagree' } : blocker);
}

function firstUnknown({ observation }: Context): Blocker | undefined {
  const { machines, machinesIncomplete, strayNodes = [] } = observation;
  const hasPlane = machines.some(({ role }) => role === 'controlplane');
  const message = machinesIncomplete ?? (hasPlane ? undefined : 'no control plane was found');
  const incomplete = message === undefined ? undefined : ({ reason: 'MachineListIncomplete', message } as const);
  // Report a Node that has no machine first, because it also explains the error from the machine that took its address.
  if (machinesIncomplete !== undefined && strayNodes.length > 0) return incomplete;
  const unknown = machines.map(whyUnknown).find((each) => each !== undefined);
  return unknown ?? (hasPlane ? incomplete : blamingLabel(observation, incomplete));
}

/** Why a machine could not be read. Each reason calls for a different action from the user. */
export function whyUnknown({ name, address, talos }: MachineObservation): Blocker | undefined {
  if (talos.known) return undefined;
  const found = { message: `${name} (${address}): ${talos.message}`, machines: [name] };
  if (talos.why === 'untrusted') return { reason: 'MachineUntrusted', ...found };
  if (talos.why === 'maintenance') return { reason: 'MachineInMaintenance', ...found };
  return { reason: 'MachineUnknown', ...found };
}
