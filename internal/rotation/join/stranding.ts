import { type Context, controlPlanes } from '../context.ts';
import type { Decision } from '../decision.ts';
import { someNames } from '../names.ts';
import { delivered, dueOn } from './delivery.ts';

/**
 * Adds a deadline to a block or a pause that leaves workers with a token that no trustd accepts any more. That happens
 * before Talos 1.14 with a single control plane. apid renews its certificate every 12 hours, and it lasts 24.
 */
export function withStrandingDeadline(context: Context, decision: Decision): Decision {
  const isStopped = decision.kind === 'blocked' || (decision.kind === 'wait' && decision.reason === 'PausedByUser');
  if (!isStopped || delivered(context, 'reboot').length === 0) return decision;
  const due = context.observation.machines.filter((node) => dueOn(context, node, 'reboot').length > 0);
  const planes = controlPlanes(context);
  if (due.length === 0 || planes.some((plane) => due.includes(plane) || !plane.talos.known)) return decision;
  const names = someNames(due.map(({ name }) => name));
  return {
    ...decision,
    message: `${decision.message}. No control plane accepts the Talos token of ${names}: unless the rotation reboots them within 12 hours of the control plane, they can lose their Talos API and must then be reset`,
  };
}
