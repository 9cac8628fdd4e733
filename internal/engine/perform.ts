import { type RolloutStatus, rolloutOf, type TalosOperation } from '../../api/v1alpha1/index.ts';
import { messageOf } from '../../pkg/errors/index.ts';
import {
  type Act,
  type ApiServerStop,
  BLOCKED_RECHECK_MS,
  type Decision,
  type Effect,
  isConfigEffect,
  machinesOf,
  type StatusPatch,
} from '../rotation/decision.ts';
import { LONG_EFFECTS } from '../rotation/keys/effects.ts';
import type { Observation } from '../rotation/observation.ts';
import { isLeakResponse } from '../rotation/queue.ts';
import { CALL_DEADLINE_MS } from '../rotation/quiescence.ts';
import { writeEvidence } from '../store/evidence.ts';
import { act } from './act/act.ts';
import type { Actor } from './act/actor.ts';
import { type Stopping, stopApiServer } from './act/api-server.ts';
import { type EffectOutcome, outcomeOf } from './act/effect-error.ts';
import { OldSecretError } from './act/guard.ts';
import { failurePrefix, storedFailures } from './failures.ts';
import { recordChanges } from './history/record.ts';
import { leakedInBundle } from './leaks/exposure.ts';
import type { Observed } from './observe/observe.ts';
import { evidenceOf } from './report/evidence.ts';
import { leftToUser } from './report/other-credentials.ts';
import { type Reconciled, type Shell, write } from './shell.ts';
import type { EffectResult } from './track.ts';

/** The delay before the next reconcile after a successful action. There is nothing to wait for. */
const AFTER_EFFECT_MS = 0;

/** The first retry delay. It doubles with each failure in a row. */
const AFTER_FAILURE_MS = 2_000;

/** The operation is blocked after this many failures in a row. */
const FAILURES_TO_BLOCK = 4;

/** The most of a call's time that its preparation should use. */
const PREPARATION_MS = 5_000;

/** An action whose preparation is done. */
export interface Prepared {
  readonly observed: Observed;
  readonly decision: Act;
  /** It counts from the decision, because some decisions, such as the end of a KubeSpan trial, rely on that. */
  readonly deadline: number;
  /** Whether so much of the time is gone that it is better to decide again. */
  readonly isLate: boolean;
}

/** Renews the Lease and records the history of secrets. Both are usually up to date, and then take no time. */
export async function prepare(shell: Shell, observed: Observed, decision: Act): Promise<Prepared> {
  const { observation } = observed;
  const now = (): number => shell.memory.time.now(observation.operation);
  const decidedAt = now();
  await shell.ports.beforeEffect?.(observation, decision.effect.kind);
  await recordChanges({ ...shell, observed }, shell.memory);
  return { observed, decision, deadline: decidedAt + CALL_DEADLINE_MS, isLate: now() - decidedAt > PREPARATION_MS };
}

/** Records the action that the engine chose, performs it, and records its outcome. */
export async function perform(shell: Shell, { observed, decision, deadline }: Prepared): Promise<Reconciled> {
  const { observation } = observed;
  const { effect } = decision;
  const { time } = shell.memory;
  const calls = callsOf(observation, effect, deadline);
  const before = rolloutOf(observation.operation.status);
  // Before the action starts, write to the status everything that must survive a crash.
  const mark: StatusPatch = {
    ...decision.mark,
    ...(calls.length === 0 ? {} : { inFlight: [...before.inFlight, ...calls] }),
  };
  let operation = observation.operation;
  // A retry is not announced, so that the block or the failure stays in view.
  const isRetry = operation.status.phase === 'Paused' || operation.status.reason === 'CallFailed';
  if (Object.keys(mark).length > 0 || (!isRetry && LONG_EFFECTS.has(effect.kind)))
    operation = await write(shell, observation, operation, { decision, patch: mark });
  if (!isRetry) shell.ports.onEffect?.({ decision, observation, operation });
  const actor: Actor = { ...shell, observed, owner: operation.metadata.uid, deadline, time };
  // Stop the API server only on the first attempt, so that a failing action does not restart it on every retry.
  const stopping = !shell.failures.count && decision.stop ? await stopFirst(shell, actor, decision.stop) : undefined;
  await audit(shell, decision, operation, { phase: 'before' });
  await shell.ports.afterMark?.(effect.kind);
  let failure: unknown;
  let outcome: EffectOutcome = 'ok';
  let answer: EffectResult | undefined;
  try {
    answer = (await act(actor, effect, operation.status)) ?? undefined;
    if (effect.kind === 'enter-stage' && effect.stage === 'Done') await recordEvidence(actor);
  } catch (error) {
    failure = error;
    outcome = outcomeOf(error);
  }
  await audit(shell, decision, operation, {
    phase: 'after',
    outcome,
    message: failure === undefined ? (answer?.found ?? decision.message) : messageOf(failure),
  });
  if (outcome !== 'ok') {
    const mayLand = outcome === 'unknown' || (await stopping?.reply) === 'unknown';
    return failed(shell, observation, operation, {
      decision,
      outcome,
      failure,
      clearsCalls: calls.length > 0 && !mayLand,
    });
  }
  shell.failures.count = 0;
  const after: StatusPatch = {
    ...decision.after,
    ...(calls.length === 0 ? {} : { inFlight: before.inFlight }),
    ...answer?.patch,
  };
  const stage = effect.kind === 'enter-stage' ? effect.stage : undefined;
  operation = await write(shell, observation, operation, { decision, patch: after, stage });
  return { decision, observation, operation, recheckAfterMs: AFTER_EFFECT_MS };
}

/**
 * Stops a node's kube-apiserver before the action that changes the node. The stop is not recorded as in flight in the
 * status, because that action's entry names the same node and has the same deadline.
 */
async function stopFirst(shell: Shell, actor: Actor, effect: ApiServerStop): Promise<Stopping> {
  const { operation } = actor.observed.observation;
  const step = { effect, message: `${effect.machine}: stopping kube-apiserver so that it leaves the Service` };
  await audit(shell, step, operation, { phase: 'before' });
  const stopping = await stopApiServer(actor, effect);
  await audit(shell, step, operation, { phase: 'after', outcome: stopping.outcome, message: stopping.message });
  return stopping;
}

interface Failure {
  readonly decision: Act;
  readonly outcome: EffectOutcome;
  readonly failure: unknown;
  /** Whether to clear the action's in-flight calls from the status, because they can no longer change a node. */
  readonly clearsCalls: boolean;
}

/** Clears a refused reboot from the status, so that the reboot is requested again once every gate has passed. */
const REBOOT_MARKER_GONE: StatusPatch = {
  etcdRebooting: undefined,
  etcdRebootBootID: undefined,
  etcdRebootSince: undefined,
  guestStopSeconds: undefined,
};

/** Restores the status fields that an action's mark has changed. */
function unmarked({ operation }: Observation, { mark = {} }: Act): StatusPatch {
  const before: Readonly<Record<string, unknown>> = rolloutOf(operation.status);
  return Object.fromEntries(Object.keys(mark).map((field) => [field, before[field]]));
}

/**
 * Records a failed action. A refused call is cleared from the status, and one with an unknown outcome stays recorded as
 * in flight.
 */
async function failed(
  shell: Shell,
  observation: Observation,
  operation: TalosOperation,
  what: Failure,
): Promise<Reconciled> {
  const { effect } = what.decision;
  const refused = what.outcome === 'refused';
  const patch: StatusPatch = {
    ...(what.clearsCalls ? { inFlight: rolloutOf(observation.operation.status).inFlight } : {}),
    // Clear the reboot only if its first request was refused. If a repeat is refused, the first may still have arrived.
    ...(refused && what.decision.mark?.etcdRebooting !== undefined ? REBOOT_MARKER_GONE : {}),
    // A cordon that did not take effect is no attempt, and the checks before it must pass again for the next.
    ...(refused && effect.kind === 'cordon' ? unmarked(observation, what.decision) : {}),
  };
  const machine = machineNameOf(effect);
  const message = `${failurePrefix(effect)}${messageOf(what.failure)}`;
  const count = (shell.failures.count ?? storedFailures(operation.status, what.decision.reason)) + 1;
  shell.failures.count = count;
  const recheckAfterMs = Math.min(AFTER_FAILURE_MS * 2 ** (count - 1), BLOCKED_RECHECK_MS);
  const kind = count >= FAILURES_TO_BLOCK ? 'blocked' : 'wait';
  const about = machine === undefined ? {} : { subject: { node: machine } };
  const decision: Decision =
    what.failure instanceof OldSecretError
      ? { kind: 'blocked', reason: what.failure.reason, message, ...about, recheckAfterMs }
      : { kind, reason: 'CallFailed', message, ...about, recheckAfterMs };
  const stored = await write(shell, observation, operation, { decision, patch });
  return { decision, observation, operation: stored, recheckAfterMs, failure: messageOf(what.failure) };
}

/**
 * The status entries that list an action's config applies and reboots as in flight. Such calls may take effect even if
 * the reply is lost.
 */
function callsOf(observation: Observation, effect: Effect, until: number): RolloutStatus['inFlight'] {
  const isReboot = effect.kind === 'reboot';
  const machines = isReboot || isConfigEffect(effect) ? machinesOf(effect) : [];
  const deadline = new Date(until).toISOString();
  return machines.map((name) => {
    const machine = observation.machines.find((each) => each.name === name);
    return {
      machine: name,
      call: isReboot ? 'reboot' : 'apply',
      bootID: machine?.talos.known ? machine.talos.value.bootId : '',
      deadline,
      ...(machine?.via !== undefined && { via: machine.via }),
    };
  });
}

async function audit(
  shell: Shell,
  decision: { readonly effect: Effect | ApiServerStop; readonly message: string },
  operation: TalosOperation,
  entry: { phase: 'before' } | { phase: 'after'; outcome: EffectOutcome; message: string },
): Promise<void> {
  const machine = machineNameOf(decision.effect);
  await shell.ports.store.appendAudit({
    time: new Date(shell.ports.clock.now()).toISOString(),
    operation: operation.metadata.name,
    stage: operation.status.stage,
    effect: decision.effect.kind,
    message: decision.message,
    ...(machine === undefined ? {} : { machine }),
    ...('machines' in decision.effect ? { machines: decision.effect.machines } : {}),
    ...entry,
  });
}

function machineNameOf(effect: Effect | ApiServerStop): string | undefined {
  return 'machine' in effect ? effect.machine : undefined;
}

async function recordEvidence(actor: Actor): Promise<void> {
  const [{ store }, { observation }] = [actor.ports, actor.observed];
  const leaked = isLeakResponse(observation.operation) ? await leakedInBundle(store).catch(() => undefined) : undefined;
  await writeEvidence(store, { ...evidenceOf(observation), leftToUser: await leftToUser(actor), leaked });
}
