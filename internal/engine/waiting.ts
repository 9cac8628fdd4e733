import type { Settings } from '../rotation/context.ts';
import { decide } from '../rotation/decide.ts';
import { type Decision, isConfigEffect, machinesOf, RECHECK_MS, SETTLE_RECHECK_MS } from '../rotation/decision.ts';
import type { Observation } from '../rotation/observation.ts';
import { USERS_TURN } from '../rotation/remedies/index.ts';
import type { ClientWatch } from './clients/watch.ts';
import type { Observed, ObserveInput } from './observe/observe.ts';

/** How often all nodes are read while only a person can end the wait. The operation is still read at every reconcile. */
const USERS_TURN_READING_MS = 90_000;

/** The last full observation of the cluster, and the nodes that the operation has been waiting for since then. */
export interface Waiting {
  readonly observed: Observed;
  /** The nodes that can end the wait. */
  readonly machines: readonly string[];
}

/** The engine's choice to take no action, for example to wait, and the cluster state that it was based on. */
export interface Resting {
  readonly decision: Exclude<Decision, { kind: 'act' }>;
  readonly observation: Observation;
}

/**
 * The only nodes to poll while the operation waits: those that `decision` waits for, or those that just got a config
 * and are restarting components. `undefined` if the whole cluster must be read.
 */
export function watchedFor(decision: Decision): readonly string[] | undefined {
  if (decision.kind === 'wait') return USERS_TURN.has(decision.reason) ? [] : decision.watch;
  return decision.kind === 'act' && isConfigEffect(decision.effect) ? machinesOf(decision.effect) : undefined;
}

/** The input of `stillWaiting`. Its operation is freshly read, because somebody may have paused or deleted it. */
export interface StillWaitingInput extends ObserveInput {
  readonly settings: Settings;
  readonly clients: Pick<ClientWatch, 'observe'>;
}

/**
 * Reads only the nodes that the operation waits for, and returns a result if it must keep waiting for them. Otherwise
 * returns `undefined`, and the caller must read the whole cluster before it acts. A full read is also due after five
 * seconds, because another node may have failed or the rotation record may be damaged. A wait for the user can last
 * days, so its limit is 90 seconds.
 */
export async function stillWaiting(
  { observed, machines }: Waiting,
  input: StillWaitingInput,
): Promise<Resting | undefined> {
  const { memory, settings, operation } = input;
  if (operation.metadata.uid !== observed.observation.operation.metadata.uid) return undefined;
  const wasUsersTurn = machines.length === 0 && USERS_TURN.has(operation.status.reason);
  if (ageOf(observed, input) >= (wasUsersTurn ? USERS_TURN_READING_MS : SETTLE_RECHECK_MS)) return undefined;
  const seen = await Promise.all(machines.map(observed.lookAgain));
  const patched: Observation = {
    ...observed.observation,
    now: memory.time.now(operation),
    operation,
    machines: observed.observation.machines.map((old) => seen.find((each) => each?.name === old.name) ?? old),
  };
  // While waiting for the user, refresh the list of API clients, from which the user judges whether to continue. The
  // logs are read in the background.
  const observation = wasUsersTurn
    ? input.clients.observe(input, { ...observed, observation: patched }).observation
    : patched;
  const decision = decide(observation, settings);
  if (decision.kind !== 'wait' || seen.includes(undefined)) return undefined;
  if (wasUsersTurn && decision.reason === operation.status.reason) return { decision, observation };
  // Check the observation's age again, because reading an unresponsive node takes a while to fail.
  if (ageOf(observed, input) >= SETTLE_RECHECK_MS) return undefined;
  return decision.watch?.every((name) => machines.includes(name)) ? { decision, observation } : undefined;
}

/**
 * The age of an observation in milliseconds. It is the larger of the two clocks' results, because the monotonic clock
 * stops while the host is suspended.
 */
function ageOf({ startedAt, aheadMs }: Observed, { ports, memory, operation }: StillWaitingInput): number {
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
