import type { CaRotationStatus } from '../../api/v1alpha1/index.ts';
import { type Context, isKnown, waitedSince } from './context.ts';
import { type Decision, waitFor, waitOut } from './decision.ts';
import { hold } from './hold.ts';

type InFlight = CaRotationStatus['inFlight'][number];

/** Longest time that a call which changes a machine may take, ms; its caller gives up then. */
export const CALL_DEADLINE_MS = 30_000;

/** A proxying apid retransmits a request for this long after we have given up (its TCP_USER_TIMEOUT). */
const PROXY_MARGIN_MS = 60_000;

/**
 * After a call whose reply was lost, nothing further is sent until it can no
 * longer take effect: its deadline and a margin are past and the machine has
 * answered a new call since, or it is in another boot. A boot-ID marker alone
 * does not protect quorum: a reboot that timed out can land after it was cleared.
 */
export function quiescence(context: Context): Decision | undefined {
  for (const call of context.status.inFlight) {
    const decision = settle(context, call);
    if (decision !== undefined) return decision;
  }
  return undefined;
}

function settle(context: Context, call: InFlight): Decision | undefined {
  const { machines, repair } = context.observation;
  // While Kubernetes is down, a repair knows a node only by its address.
  const machine =
    machines.find((each) => each.name === call.machine) ??
    (repair && machines.filter(isKnown).find(({ talos }) => talos.value.bootId === call.bootID));
  const mayLand = mayStillLand(context, call);
  const known = machine !== undefined && isKnown(machine);
  const what = `the reply of ${call.machine} to ${call.call} was lost`;
  // A proxying apid can reconnect and deliver the call to the next boot.
  if (known && (!mayLand || (call.via === undefined && machine.talos.value.bootId !== call.bootID))) {
    return forget(context, call, `${what}; it can no longer take effect`);
  }
  if (mayLand) return awaitLostReply(context, call);
  if (machine === undefined && context.observation.machinesIncomplete === undefined) {
    return forget(context, call, `${what}; the node is no longer part of the cluster`);
  }
  // A machine that is being rebooted is expected to be silent; its own step says how long.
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
  const left = `${Math.ceil((end - context.observation.now) / 1_000)} s, until ${new Date(end).toISOString().slice(11, 19)} UTC`;
  const what = `the reply of ${call.machine} to ${call.call} was lost${answers ? '' : ', and it does not answer'}`;
  const message = `${what}; waiting ${left}, when the call can no longer take effect`;
  return waitFor({ reason: 'NotQuiescent', message, machines: [call.machine] });
}

/**
 * Whether nobody can say yet that the call has ended. Its deadline is a time of its maker's clock: where another
 * process made it, this one waits once more as long as a call may take.
 */
export function mayStillLand(context: Context, call: InFlight): boolean {
  return context.observation.now < landsUntil(context, call);
}

function landsUntil({ observation, settings }: Context, { deadline, via }: InFlight): number {
  const end = Math.max(Date.parse(deadline), observation.watchedSince + CALL_DEADLINE_MS);
  return end + settings.quiescenceMarginMs + (via === undefined ? 0 : PROXY_MARGIN_MS);
}

function forget(context: Context, call: InFlight, message: string): Decision {
  return {
    kind: 'act',
    effect: { kind: 'update-status' },
    reason: 'NotQuiescent',
    message,
    mark: { inFlight: context.status.inFlight.filter((each) => each !== call) },
  };
}

/**
 * An operation that finds the record of one that was removed by force continues with it, because nodes may already use
 * its secrets. Nothing says which calls of that operation are still in flight, so it waits for all of them.
 */
export function adoption(context: Context, owner: string, waitMs: number): Decision | undefined {
  const left = waitMs - waitedSince(context, context.observation.operation.metadata.creationTimestamp);
  const message = `resuming from the record of operation ${owner}; waiting until its last requests can no longer take effect`;
  return left > 0 ? waitOut({ reason: 'NotQuiescent', message }, left) : undefined;
}
