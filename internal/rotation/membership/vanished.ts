import { type Context, everyNode } from '../context.ts';
import type { StatusPatch } from '../decision.ts';
import type { Observation } from '../observation.ts';
import { isExcluded } from './participation.ts';
import { remainsOf } from './retire.ts';

// Deleting a Node is how an owner gives a worker up, so nothing waits for one whose Node disappears while it reboots.
// But a cloud controller also deletes the Node of a slow machine, which then returns with the old secrets.

/** Records a rebooting worker as left out, if its Node is gone. The etcd gate notices a missing control plane. */
export function noteVanished(context: Context, name: string): StatusPatch | undefined {
  const { observation, status } = context;
  // A rotation reboots workers only for the join secrets.
  if (observation.join === undefined || wasControlPlane(context, name)) return undefined;
  if (hasNode({ ...observation, machines: everyNode(context) }, name)) return undefined;
  return { leftOutNodes: [...new Set([...(status.leftOutNodes ?? []), name])] };
}

/** The workers that were left out without being excluded, and still have no Node. */
export function vanishedWorkers(observation: Observation): string[] {
  const { operation } = observation;
  const { leftOutNodes = [] } = operation.status.caRotation;
  return leftOutNodes.filter((name) => !hasNode(observation, name) && !isExcluded(operation, { name, role: 'worker' }));
}

function hasNode({ machines, strayNodes = [] }: Observation, name: string): boolean {
  return [...machines, ...strayNodes].some((each) => each.name === name);
}

function wasControlPlane(context: Context, name: string): boolean {
  const { applied, retiredNodes = [] } = context.status;
  return (
    remainsOf(context, { name }).member !== undefined ||
    retiredNodes.some((each) => each.name === name) ||
    applied.some((each) => each.machine === name && each.apiServerInstance !== undefined)
  );
}
