import { isCordonedByUs } from '../context.ts';
import type { Effect, StatusPatch } from '../decision.ts';
import type { MachineObservation } from '../observation.ts';

/** Clears what the status records about the preparation of a reboot. */
export const NOT_DRAINING: StatusPatch = {
  etcdDraining: undefined,
  drainStartedAt: undefined,
  drainCutoff: undefined,
  drainTriedAt: undefined,
  drainProgressAt: undefined,
  drainStall: undefined,
  etcdForfeited: undefined,
};

/** Uncordons a node, unless someone else cordoned it. */
export function releaseEffect(machine: MachineObservation | undefined): Effect {
  return machine && isCordonedByUs(machine) ? { kind: 'uncordon', machine: machine.name } : { kind: 'update-status' };
}
