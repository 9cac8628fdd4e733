import { type Context, controlPlanes, type KnownMachine } from '../context.ts';
import { blockedBy, type Decision, type StatusPatch } from '../decision.ts';
import { unreadable } from '../hold.ts';
import type { MachineObservation } from '../observation.ts';
import { startedTooEarly } from '../proof.ts';
import { fix } from '../remedies/remedy.ts';
import { bootChangeFor } from '../track.ts';
import { whyNotSpared } from './evidence.ts';
import { lossAdvice, lossMessage, protectsData } from './losses.ts';
import { certaintyOf, mayReboot, reportsEtcdCas } from './need.ts';

// Admission asks the owner about the reboots that are certain. Any other reboot asks just before it begins.

/** What the start of a rotation stores about its reboots. Nothing, if they cannot depend on evidence. */
export function noteCertainReboots(context: Context): StatusPatch | undefined {
  const { operation, reboot } = context.observation;
  const planes = controlPlanes(context);
  if (!mayReboot(context.targets) || operation.spec.reboots === 'Always' || !planes.some(reportsEtcdCas))
    return undefined;
  const mayErase = reboot?.losses !== undefined && (!reboot.losses.known || reboot.losses.value.length > 0);
  const certain = planes.filter((machine) => {
    const why = certaintyOf(context, machine);
    return why === 'closed-port' ? !mayErase : why !== undefined;
  });
  return { certainReboots: certain.map(({ name }) => name) };
}

/**
 * The nodes whose reboot Ichor must not take for accepted: `next`, unless its reboot was certain at the start. Before
 * the start, they are those with a closed port, which admission may have found open.
 */
export function unaskedNodes(context: Context, next: MachineObservation | undefined): string[] {
  if (!mayReboot(context.targets) || !protectsData(context.observation.operation)) return [];
  if (context.stage === 'Pending')
    return controlPlanes(context).flatMap((each) => (certaintyOf(context, each) === 'closed-port' ? each.name : []));
  if (next?.role !== 'controlplane') return [];
  const wasCertain = context.status.certainReboots?.includes(next.name) ?? certaintyOf(context, next) !== undefined;
  return wasCertain ? [] : [next.name];
}

/** Holds a reboot that was not certain at the start, while it would erase something that its owner has not given up. */
export function nothingIsErased(context: Context, machine: KnownMachine): Decision | undefined {
  const losses = context.observation.reboot?.losses;
  // A reboot for a join secret was certain on every node.
  if (losses === undefined || bootChangeFor(context, machine)) return undefined;
  if (!losses.known) return unreadable(context, `cannot check what a reboot of ${machine.name} would erase`, losses);
  if (losses.value.length === 0) return undefined;
  const why = whyNotSpared(context, machine);
  const avoid =
    why === '' || startedTooEarly(context, machine)
      ? []
      : [fix('Or fix the cause in the message. The node then needs no reboot.')];
  return blockedBy({
    reason: 'RebootErasesData',
    subject: { node: machine.name },
    message: `${machine.name} needs a reboot that was not planned${why}, and ${lossMessage(losses.value)}`,
    remedies: [fix(lossAdvice(losses.value)), ...avoid],
  });
}
