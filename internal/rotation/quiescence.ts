import type { CaRotationStatus } from '../../api/v1alpha1/index.ts';
import { type Context, firstAnswer, isKnown, waitedSince } from './context.ts';
import { type Decision, updateStatus, waitFor, waitOut } from './decision.ts';
import { hold } from './hold.ts';
import { clockText } from './wall-time.ts';

type InFlight = CaRotationStatus['inFlight'][number];

/** The timeout of a call that changes a node. */
export const CALL_DEADLINE_MS = 30_000;

/** A proxying apid retransmits a request for this long after we have given up (its TCP_USER_TIMEOUT). */
const PROXY_MARGIN_MS = 60_000;

/** Longer than a call of a deleted operation can take to land, even through a proxy. */
const ADOPTION_MS = CALL_DEADLINE_MS + PROXY_MARGIN_MS + 10_000;

/**
 * After a lost reply, sends nothing until that call can no longer take effect. Recording a reboot in the status is not
 * enough to protect quorum, because a request that timed out can arrive after that entry is cleared.
 */
export function quiescence(context: Context): Decision | undefined {
  return firstAnswer(context.status.inFlight, (call) => settle(context, call));
}

function settle(context: Context, call: InFlight): Decision | undefined {
  const { machines, repair } = context.observation;
  // Find the node by name or, in a repair, by boot ID. While Kubernetes is down, a repair names nodes by address.
  const machine =
    machines.find((each) => each.name === call.machine) ??
    (repair && machines.filter(isKnown).find(({ talos }) => talos.value.bootId === call.bootID));
  const mayLand = mayStillLand(context, call);
  const known = machine !== undefined && isKnown(machine);
  const what = `the reply of ${call.machine} to ${call.call} was lost`;
  // Stop waiting once the call has expired or the node has rebooted. A reboot counts only for a direct call, because a
  // proxying apid can reconnect and deliver the call to the next boot.
  if (known && (!mayLand || (call.via === undefined && machine.talos.value.bootId !== call.bootID))) {
    return forget(context, call, `${what}; it can no longer take effect`);
  }
  if (mayLand) return awaitLostReply(context, call);
  if (machine === undefined && context.observation.machinesIncomplete === undefined) {
    return forget(context, call, `${what}; the node is no longer part of the cluster`);
  }
  // A node that is rebooting is expected to be silent, and has its own deadline.
  if (context.status.etcdRebooting === call.machine) return undefined;
  return hold(context, {
    reason: 'MachineUnknown',
    message: `${what}, and it has been unreachable since`,
    machines: [call.machine],
  });
}

/** The wait for a call that may still take effect. */
export function awaitLostReply(context: Context, call: InFlight): Decision {
  const answers = context.observation.machines.some((each) => each.name === call.machine && isKnown(each));
  const end = landsUntil(context, call);
  const left = `${Math.ceil((end - context.observation.now) / 1_000)} s, until ${clockText(end)}`;
  const what = `the reply of ${call.machine} to ${call.call} was lost${answers ? '' : ', and it does not answer'}`;
  const message = `${what}; waiting ${left}, when the call can no longer take effect`;
  return waitFor({ reason: 'NotQuiescent', message, machines: [call.machine] });
}

/**
 * Whether a call may still take effect. Its deadline was set by the caller's clock, so after a resume this process
 * waits for a full timeout again.
 */
export function mayStillLand(context: Context, call: InFlight): boolean {
  return context.observation.now < landsUntil(context, call);
}

function landsUntil({ observation, settings }: Context, { deadline, via }: InFlight): number {
  const end = Math.max(Date.parse(deadline), observation.watchedSince + CALL_DEADLINE_MS);
  return end + settings.quiescenceMarginMs + (via === undefined ? 0 : PROXY_MARGIN_MS);
}

/** How much longer a call that an earlier process made may take effect. */
export function takeoverLeftMs({ observation: { now, watchedSince }, settings }: Context): number {
  return watchedSince + CALL_DEADLINE_MS + settings.quiescenceMarginMs - now;
}

function forget({ status }: Context, call: InFlight, message: string): Decision {
  return updateStatus('NotQuiescent', message, { inFlight: status.inFlight.filter((each) => each !== call) });
}

/**
 * Waits before an operation resumes from the record of one that was removed by force. It must use that record, because
 * nodes may already have its secrets. It is unknown which calls are still in flight, so it waits until all would have
 * expired.
 */
export function adoption(context: Context, owner: string): Decision | undefined {
  const left = ADOPTION_MS - waitedSince(context, context.observation.operation.metadata.creationTimestamp);
  const message = `resuming from the record of operation ${owner}; waiting until its last requests can no longer take effect`;
  return left > 0 ? waitOut({ reason: 'NotQuiescent', message }, left) : undefined;
}
