import { HANDOFF_ANNOTATION, handoffToken } from '../../../../api/v1alpha1/index.ts';
import { type Context, isKnown } from '../../context.ts';
import { type Blocker, type Decision, RECHECK_MS, SETTLE_RECHECK_MS, waitFor } from '../../decision.ts';
import { nodeDown } from '../../gates/node-down.ts';
import { pass } from '../../pass.ts';
import { roll } from '../../reboot/roll.ts';
import { hasTimedOut } from '../../timeouts.ts';
import { isPending } from '../../track.ts';
import { lacksWayBack, NO_WAY_BACK } from '../way-back.ts';

/**
 * During the hand-off, updates a node whose config has fallen behind, without waiting for the user's acknowledgement.
 * Other faults do not delay the hand-off.
 */
export function repaired(context: Context): Decision | undefined {
  const decision = pass(context) ?? roll(context);
  const isAnyBehind = context.observation.machines.some((machine) => isKnown(machine) && isPending(context, machine));
  return decision?.kind === 'act' || isAnyBehind || context.status.etcdDraining !== undefined ? decision : undefined;
}

/** Waits until the user acknowledges the new talosconfig and kubeconfig, before the old ones stop working. */
export function acknowledged(context: Context): Decision | undefined {
  const given = context.observation.operation.metadata.annotations[HANDOFF_ANNOTATION];
  const expected = handoffToken(context.status);
  const isUnsaved = lacksWayBack(context.observation);
  // If the status lists no certificate, the expected token is empty and must not count as an acknowledgement.
  if (expected !== '' && given === expected && !isUnsaved) return undefined;
  const down = nodeDown(context);
  const unread = hasTimedOut(context.observation.machines.find(({ name }) => name === down?.node)?.talos)
    ? 'did not answer in time'
    : 'is unreachable';
  const state = down?.reason === 'MachineUnknown' ? unread : 'is not healthy';
  const awaits = down && `${down.node} ${state}, and the rotation cannot continue past the hand-off without it`;
  const ready = 'the new talosconfig and kubeconfig are ready; waiting for you to complete the hand-off';
  const wait: Blocker = {
    reason: 'AwaitingCredentials',
    message: isUnsaved ? `${ready}. An annotation alone does not count yet: ${NO_WAY_BACK}` : ready,
    ...(down && awaits && { awaits, message: `${awaits}: ${down.message}`, subject: { node: down.node } }),
    // The acknowledgement is an annotation on the operation, so no node needs to be watched.
    machines: [],
  };
  // Each look also reads the exports then.
  return waitFor(wait, isUnsaved ? SETTLE_RECHECK_MS : RECHECK_MS);
}
