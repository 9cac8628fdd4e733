import { type Context, isCordonedByUs, timestamp } from '../context.ts';
import { act, type Blocker, blockedBy, type Decision, updateStatus } from '../decision.ts';
import { someNames } from '../names.ts';
import { readmit } from '../reboot/evacuation.ts';
import type { DrainedPod, Outage } from '../reboot/model.ts';
import { fix, run } from '../remedies/remedy.ts';
import { ADVISERS } from '../remedies/table.ts';
import { shownName } from '../workloads/names.ts';
import { isUrgent } from '../workloads/restart.ts';
import { NOT_DRAINING, releaseEffect } from './release.ts';
import { heldText, remediesFor } from './stuck-pods.ts';
import { notBack } from './workloads.ts';

// A drain never blocks with its node cordoned. It records why it stopped, gives the node back, and only then blocks.

const REASON = 'DrainingControlPlane';

const TRY_AGAIN = run(
  'Drain the node again, after a fix that Ichor cannot see. With kubectl, set spec.paused and unset it.',
  ['operation', 'resume'],
);

/** What a drain was waiting for at its deadline. */
export interface Obstacles {
  readonly held: readonly DrainedPod[];
  readonly awaited: readonly Outage[];
  readonly down: readonly Outage[];
}

/** Stops a drain that has passed its deadline. */
export function stall(context: Context, node: string, { held, awaited, down }: Obstacles): Decision {
  const outages = down.filter((each) => awaited.includes(each) || held.some(({ owner }) => owner === each.owner));
  const texts = [
    ...held.map((pod) => `${pod.pod} is ${heldText(pod) ?? 'still on the node'}`),
    ...outages.map(({ owner, text }) => `${shownName(owner)} has not come back (${text})`),
  ];
  return stop(context, node, someNames(texts), [...held.map(causeOf), ...awaited.map(({ owner }) => owner)]);
}

function stop(context: Context, machine: string, message: string, causes: string[]): Decision {
  const { generation } = context.observation.operation.metadata;
  const last = context.status.drainStall;
  const isRepeated = last?.machine === machine && last.generation === generation && `${last.causes}` === `${causes}`;
  const drainStall = { machine, message, causes, generation, ...(isRepeated && { isRepeated }) };
  return updateStatus(REASON, `${machine}: stopping its drain: ${message}`, { drainStall });
}

/** What may hold a pod. It leaves out whatever an uncordon changes, such as the count of ready pods. */
function causeOf({ pod, state, budgets, refusal, lastCopies, replicas }: DrainedPod): string {
  return [
    pod,
    state === 'terminating' && state,
    ...budgets.map(({ name, rule }) => `${name} (${rule})`),
    refusal?.isByBudget === false && 'refused',
    lastCopies && `${lastCopies.volumes.length} last copies`,
    replicas && `${replicas.unreadyElsewhere} of ${replicas.size} unready elsewhere`,
  ]
    .filter(Boolean)
    .join(', ');
}

/** Readmits and uncordons the node of a drain that has stalled, or that anything else blocks. A leak response keeps it. */
export function withNodeGivenBack(context: Context, decision: Decision): Decision {
  const { operation, machines } = context.observation;
  const { etcdDraining, etcdRebooting, drainStartedAt, drainStall } = context.status;
  const machine = machines.find(({ name }) => name === etcdDraining);
  if (machine === undefined || drainStartedAt === undefined || etcdRebooting !== undefined) return decision;
  if (decision.kind === 'act' || operation.spec.paused || isUrgent(operation) || !machine.node.known) return decision;
  if (!isGivingBack(context)) {
    // An uncordon brings nothing back to a node that is down.
    if (decision.kind !== 'blocked' || !machine.node.value?.ready) return decision;
    return retry(stop(context, machine.name, decision.message, [decision.reason]));
  }
  const released = drainStall && { ...drainStall, releasedAt: timestamp(context) };
  const after = { ...NOT_DRAINING, evacuation: undefined, drainStall: released, drainBatch: undefined };
  const message = `${machine.name}: ${isCordonedByUs(machine) ? 'uncordoning' : 'releasing'} it, because its drain has stopped`;
  return retry(readmit(context) ?? act(releaseEffect(machine), REASON, message, { after }));
}

/** Keeps the deadlines of the waits, so that the block follows at once. */
function retry(decision: Decision): Decision {
  return decision.kind === 'act' ? { ...decision, isRetry: true } : decision;
}

function isGivingBack({ status: { drainStall, etcdDraining } }: Context): boolean {
  return drainStall !== undefined && drainStall.machine === etcdDraining && drainStall.releasedAt === undefined;
}

/**
 * Keeps a drain from being tried again until its causes have changed, or the owner has resumed the operation. If the
 * same causes have stopped it twice, only the owner can end the block.
 */
export function stalled(context: Context, node: string): Decision | undefined {
  const { drainStall, etcdDraining } = context.status;
  const { operation, reboot } = context.observation;
  if (drainStall?.machine !== node) return undefined;
  const { causes, isRepeated, generation } = drainStall;
  const message = `${node}: Ichor stopped its drain${isRepeated ? ' twice' : ''}, and removed its own cordon: ${drainStall.message}`;
  const blocker: Blocker = { reason: REASON, message };
  if (isGivingBack(context)) return blockedBy(blocker);
  if (etcdDraining !== undefined || generation !== operation.metadata.generation) return undefined;
  const { pods = [], down = [] } = reboot?.workloads?.known ? reboot.workloads.value : {};
  const held = pods.filter((pod) => causes.includes(causeOf(pod)));
  const awaited = down.filter(({ owner }) => causes.includes(owner));
  if (!isRepeated && held.length + awaited.length === 0) return undefined;
  const { remedies } = awaited.length > 0 ? notBack(context, awaited) : remediesFor(context, held);
  const general = held.length > 0 ? ADVISERS[REASON]?.(context, blocker) : undefined;
  const [first = fix('Fix the cause that the message names. The drain itself may bring it about.'), ...rest] =
    remedies ?? general ?? [];
  return blockedBy({ ...blocker, remedies: [first, ...rest, TRY_AGAIN] });
}
