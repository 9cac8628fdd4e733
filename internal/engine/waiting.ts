import { type Awaited, awaitedAfter, isRestarting } from '../rotation/awaited.ts';
import { lacksWayBack } from '../rotation/ca/way-back.ts';
import type { Settings } from '../rotation/context.ts';
import { decide } from '../rotation/decide.ts';
import { type Decision, PROVING_RECHECK_MS, RECHECK_MS, SETTLE_RECHECK_MS } from '../rotation/decision.ts';
import type { MachineObservation, Observation } from '../rotation/observation.ts';
import { USERS_TURN } from '../rotation/remedies/index.ts';
import { contextOf } from '../rotation/tracks.ts';
import { withOwnCa } from './ca-track.ts';
import type { ClientWatch } from './clients/watch.ts';
import type { Observed, ObserveInput } from './observe/observe.ts';

/**
 * How often all nodes are read during a wait. A restart, a timer or an object in Kubernetes does not depend on the
 * other nodes, and a wait for the user can last days. The hand-off is read sooner, to name a node that goes down. The
 * operation is still read at every reconcile.
 */
const FULL_READING_MS = { usual: SETTLE_RECHECK_MS, independent: 30_000, usersTurn: 90_000 };

type Moment = Pick<Observed, 'startedAt' | 'aheadMs'>;

/** The latest readings of the cluster, and what the operation is waiting for. */
export interface Waiting extends Awaited {
  readonly observed: Observed;
  /** When every node was last read. */
  readonly fullReading: Moment;
  /** Whether an action has changed the awaited nodes since they were read. */
  readonly isChanged: boolean;
}

/** The engine's choice to take no action, for example to wait, and the cluster state that it was based on. */
export interface Resting {
  readonly decision: Exclude<Decision, { kind: 'act' }>;
  readonly observation: Observation;
}

/** The wait that follows a decision from a full observation, or `undefined` if the whole cluster must be read again. */
export function waitingAfter(decision: Decision, observed: Observed): Waiting | undefined {
  const awaited = awaitedAfter(decision, observed.observation);
  return awaited && { ...awaited, observed, fullReading: observed, isChanged: decision.kind === 'act' };
}

/** The input of `stillWaiting`. Its operation is freshly read, because somebody may have paused or deleted it. */
export interface StillWaitingInput extends ObserveInput {
  readonly settings: Settings;
  readonly clients: Pick<ClientWatch, 'observe'>;
  readonly observe: (input: ObserveInput) => Promise<Observed>;
}

/**
 * Reads only what the operation waits for, and returns a result if it must keep waiting for that. Otherwise returns
 * `undefined`, and the caller must read the whole cluster before it acts. Kubernetes and the store are also read every
 * five seconds, because a namespace may be new or the rotation record damaged.
 */
export async function stillWaiting(
  waiting: Waiting,
  input: StillWaitingInput,
): Promise<(Resting & { readonly waiting: Waiting }) | undefined> {
  const { settings, operation } = input;
  if (operation.metadata.uid !== waiting.observed.observation.operation.metadata.uid) return undefined;
  const isUsersTurn = waiting.machines.length === 0 && USERS_TURN.has(operation.status.reason);
  const idleKind = operation.status.reason === 'AwaitingCredentials' ? 'independent' : 'usersTurn';
  const isFullReadingDue = ({ observation }: Observed): boolean =>
    ageOf(waiting.fullReading, input) >=
    FULL_READING_MS[isUsersTurn ? idleKind : kindOf(waiting, observation, settings)];
  if (!waiting.isChanged && isFullReadingDue(waiting.observed)) return undefined;

  let observed = await withAwaitedNodes(waiting, input);
  // Check the age again, because reading an unresponsive node takes a while to fail.
  if (observed === undefined || isFullReadingDue(observed)) return undefined;
  const readsKubernetes = !isUsersTurn && (waiting.kubernetes || ageOf(observed, input) >= SETTLE_RECHECK_MS);
  if (readsKubernetes) observed = await input.observe({ ...input, earlier: observed.observation });
  // An export changes the advice at the hand-off.
  if (isUsersTurn && lacksWayBack(observed.observation)) observed = await withOwnCa(input, observed);
  // The user judges from the list of API clients whether to continue. The logs are read in the background.
  if (readsKubernetes || isUsersTurn) observed = input.clients.observe(input, observed);

  const { observation } = observed;
  const decision = decide(observation, settings);
  if (decision.kind !== 'wait') return undefined;
  if ((isUsersTurn || USERS_TURN.has(decision.reason)) && decision.reason !== operation.status.reason) return undefined;
  const next = awaitedAfter(decision, observation);
  if (!next?.machines.every((name) => waiting.machines.includes(name))) return undefined;
  // The nodes of a batch stay awaited together, because a decision names only the first that is not ready.
  const machines = next.machines.length === 0 ? [] : waiting.machines;
  return { decision, observation, waiting: { ...waiting, ...next, machines, observed, isChanged: false } };
}

function kindOf({ machines }: Awaited, observation: Observation, settings: Settings): 'usual' | 'independent' {
  const awaited = observation.machines.filter(({ name }) => machines.includes(name));
  const context = contextOf(observation, settings);
  const isBusy = (machine: MachineObservation): boolean =>
    machine.name === context.status.etcdRebooting || isRestarting(context, machine);
  return awaited.every(isBusy) ? 'independent' : 'usual';
}

/**
 * Reads the awaited nodes again: of a node that is restarting, only its processes. Returns `undefined` if a node has
 * left the list or finished its restart.
 */
async function withAwaitedNodes(
  { observed, machines, isChanged }: Waiting,
  { memory, operation, settings }: StillWaitingInput,
): Promise<Observed | undefined> {
  const before = { ...observed.observation, operation };
  const context = contextOf(before, settings);
  async function reread(name: string): Promise<MachineObservation | undefined> {
    const old = before.machines.find((each) => each.name === name);
    const seen = old && !isChanged && isRestarting(context, old) ? await observed.lookAtProcesses(old) : undefined;
    if (seen === undefined) return observed.lookAgain(name);
    return isRestarting(context, seen) ? seen : undefined;
  }
  const seen = await Promise.all(machines.map(reread));
  if (seen.includes(undefined)) return undefined;
  const all = before.machines.map((old) => seen.find((each) => each?.name === old.name) ?? old);
  return { ...observed, observation: { ...before, now: memory.time.now(operation), machines: all } };
}

/**
 * The age of an observation in milliseconds. It is the larger of the two clocks' results, because the monotonic clock
 * stops while the host is suspended.
 */
function ageOf({ startedAt, aheadMs }: Moment, { ports, memory, operation }: StillWaitingInput): number {
  return Math.max(memory.time.now(operation) - startedAt, ports.clock.now() - aheadMs - startedAt);
}

/** Clusters with up to this many nodes are polled at the full rate. Larger ones are polled less often. */
const UNPACED_NODES = 50;

/**
 * The delay before a waiting operation polls again. Large clusters are polled less often, unless only specific nodes
 * are awaited. Otherwise the calls would grow quadratically: each poll reads every node, and a DaemonSet's rollout also
 * takes longer with every node.
 */
export function pacedRecheck(
  decision: Extract<Decision, { kind: 'wait' | 'blocked' }>,
  { machines }: Pick<Observation, 'machines'>,
): number {
  const isCheap = machines.length <= UNPACED_NODES || (decision.kind === 'wait' && decision.watch !== undefined);
  return Math.max(decision.recheckAfterMs, isCheap ? 0 : (RECHECK_MS * machines.length) / UNPACED_NODES);
}

/**
 * Shortens the usual delay just after an action, if the settle time is only a few seconds. That is a rehearsal, whose
 * nodes may be back before the next poll. If they take longer, the usual rate returns.
 */
export function rehearsalRecheck(delayMs: number, { aggregatorSettleMs }: Settings, sinceActionMs: number): number {
  const isEarly = aggregatorSettleMs < SETTLE_RECHECK_MS && sinceActionMs < 2 * aggregatorSettleMs;
  return isEarly && delayMs === RECHECK_MS ? PROVING_RECHECK_MS : delayMs;
}
