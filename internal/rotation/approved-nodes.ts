import type { Context } from './context.ts';
import type { Blocker, StatusPatch } from './decision.ts';
import { someNames } from './names.ts';
import type { MachineObservation } from './observation.ts';

/**
 * After a leak, anyone may have added a Node or changed the address of one. New secrets go only to the nodes that the
 * user confirmed, or that were there at the start.
 */
export function nodesApproved({ observation, status }: Context): Blocker | undefined {
  const { compromised, nodes = [] } = observation.operation.spec.rotation ?? {};
  if (compromised !== true) return undefined;
  const approved = [...nodes, ...(status.approvedNodes ?? [])];
  const places = new Set(approved.map(({ name, address = '' }) => `${name} ${address}`));
  const isApproved = ({ name, address }: MachineObservation): boolean =>
    places.has(`${name} ${address}`) || places.has(`${name} `);
  const strangers = observation.machines.filter((machine) => !isApproved(machine));
  if (strangers.length === 0) return undefined;
  const names = someNames(strangers.map(({ name, address }) => `${name} (${address})`));
  return { reason: 'NodeNotApproved', message: `not among the nodes that this rotation started with: ${names}` };
}

/** Fixes the list of nodes at the start, if the spec has none. */
export function approveNodes({ observation }: Context): StatusPatch | undefined {
  const { compromised, nodes } = observation.operation.spec.rotation ?? {};
  if (compromised !== true || nodes !== undefined) return undefined;
  return { approvedNodes: observation.machines.map(({ name, address }) => ({ name, address })) };
}
