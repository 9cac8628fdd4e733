import { type OperationStage, type RolloutStatus, rolloutOf, type TalosOperation } from '../../api/v1alpha1/index.ts';
import { renderStage } from '../../pkg/machineconfig/index.ts';
import { DEFAULT_SETTINGS, type Settings } from '../rotation/context.ts';
import { decide } from '../rotation/decide.ts';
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
import type { Observation } from '../rotation/observation.ts';
import { CALL_DEADLINE_MS } from '../rotation/quiescence.ts';
import { writeEvidence } from '../store/evidence.ts';
import { act } from './act/act.ts';
import type { Actor, Render } from './act/actor.ts';
import { type Stopping, stopApiServer } from './act/api-server.ts';
import { type EffectOutcome, outcomeOf } from './act/effect-error.ts';
import { newCa } from './act/store.ts';
import { ClientWatch } from './clients/watch.ts';
import { countFailure, type Failures, keepsFailing } from './failures.ts';
import { createIdentities, type Identities, type IssueLeaf } from './identities.ts';
import { LeakedSecretError } from './leaks/guard.ts';
import { createMemory, type Memory, type Observed } from './observe/observe.ts';
import type { ConfigReader } from './observe/standing.ts';
import type { Ports } from './ports.ts';
import { evidenceOf } from './report/evidence.ts';
import { leftToUser } from './report/other-credentials.ts';
import { changeOf, isNews, statusOf } from './report/report.ts';
import { createSession, type Readers, type Session } from './session.ts';
import type { EffectResult } from './track.ts';
import { observeOperation } from './tracks.ts';
import { messageOf } from './unknown.ts';
import { pacedRecheck, type Resting, stillWaiting, type Waiting, watchedFor } from './waiting.ts';

/** How one engine is made. */
export interface EngineOptions {
  readonly ports: Ports;
  readonly settings?: Settings;
  /** Makes a new certificate authority; Talos's profile unless given. */
  readonly newCa?: typeof newCa;
  /** Makes our own client certificates; signed on the spot unless given. */
  readonly issueLeaf?: IssueLeaf;
  /** Reads machine configurations; one reader can be shared by many engines. */
  readonly configs?: ConfigReader;
  /** Renders machine configurations; a simulated world remembers what it has rendered before. */
  readonly render?: Render;
  /** Reads what machines hand out; a simulated world remembers what it has read before. */
  readonly readers?: Readers;
}

/** What one look at an operation led to. */
export interface Reconciled {
  readonly decision: Decision;
  /** What it follows from; during a wait for one machine the readings of the others are up to five seconds older. */
  readonly observation: Observation;
  /** As it is stored now. */
  readonly operation: TalosOperation;
  /** How soon to look again; `undefined` when it is over. */
  readonly recheckAfterMs: number | undefined;
}

/** Looks at operations, decides, and does at most one effect at a time. */
export interface Engine {
  /** `undefined` where the operation does not exist (any more). */
  reconcile(name: string): Promise<Reconciled | undefined>;
  close(): void;
}

/** How soon to look again after an effect: at once, its consequences are what the next decision is about. */
const AFTER_EFFECT_MS = 0;

/** How soon to look again after a failed call; twice as long after each that fails for the same reason. */
const AFTER_FAILURE_MS = 2_000;

/** After so many failures for the same reason a person should look. */
const FAILURES_TO_BLOCK = 4;

/** An engine over the given ports; it keeps connections and nothing else that could not be read again. */
export function createEngine(options: EngineOptions): Engine {
  const { ports } = options;
  const session = createSession(ports, options.readers);
  const shell: Shell = {
    ports,
    session,
    identities: createIdentities(ports.clock, options.issueLeaf),
    memory: createMemory(ports.clock, options.configs),
    failures: { text: '', count: 0 },
    waiting: undefined,
    clients: new ClientWatch(),
    settings: options.settings ?? DEFAULT_SETTINGS,
    newCa: options.newCa ?? newCa,
    render: options.render ?? renderStage,
  };
  return {
    reconcile: (name) => reconcile(shell, name),
    close() {
      shell.clients.close();
      session.close();
    },
  };
}

interface Shell {
  readonly ports: Ports;
  readonly session: Session;
  readonly identities: Identities;
  readonly memory: Memory;
  readonly settings: Settings;
  readonly newCa: typeof newCa;
  readonly render: Render;
  readonly failures: Failures;
  readonly clients: ClientWatch;
  waiting: Waiting | undefined;
}

async function reconcile(shell: Shell, name: string): Promise<Reconciled | undefined> {
  const operation = await shell.ports.store.readOperation(name);
  if (operation === undefined) return undefined;
  const { waiting } = shell;
  const still = waiting && (await stillWaiting(waiting, { ...shell, operation }));
  if (still !== undefined) return rest(shell, operation, still);
  const observed = shell.clients.observe(shell, await observeOperation({ ...shell, operation }));
  const { observation } = observed;
  const decision = decide(observation, shell.settings);
  const machines = watchedFor(decision);
  shell.waiting = machines && { observed, machines };
  if (decision.kind !== 'act') return rest(shell, operation, { decision, observation });
  const { effect } = decision;
  const final =
    effect.kind === 'enter-stage' ? await shell.clients.beforeStage(shell, observed, effect.stage) : observed;
  return perform(shell, final, decision);
}

async function rest(shell: Shell, operation: TalosOperation, { decision, observation }: Resting): Promise<Reconciled> {
  const stored = await write(shell, observation, operation, { decision, patch: undefined });
  const recheckAfterMs = decision.kind === 'done' ? undefined : pacedRecheck(decision, observation);
  return { decision, observation, operation: stored, recheckAfterMs };
}

/** Marks, acts, and records what became of it. */
async function perform(shell: Shell, observed: Observed, decision: Act): Promise<Reconciled> {
  const { observation } = observed;
  const { effect } = decision;
  const { time } = shell.memory;
  const deadline = time.now(observation.operation) + CALL_DEADLINE_MS;
  await shell.ports.beforeEffect?.(observation, effect.kind);
  const calls = callsOf(observation, effect, deadline);
  const before = rolloutOf(observation.operation.status);
  // Whatever must survive a crash is durable before the effect leaves.
  const mark: StatusPatch = {
    ...decision.mark,
    ...(calls.length === 0 ? {} : { inFlight: [...before.inFlight, ...calls] }),
  };
  let operation = observation.operation;
  if (Object.keys(mark).length > 0) operation = await write(shell, observation, operation, { decision, patch: mark });
  const actor: Actor = { ...shell, observed, owner: operation.metadata.uid, deadline, time };
  // An effect that keeps failing must not cost an API server restart on every retry.
  const stopping =
    shell.failures.count === 0 && decision.stop ? await stopFirst(shell, actor, decision.stop) : undefined;
  await audit(shell, decision, operation, { phase: 'before' });
  await shell.ports.afterMark?.(effect.kind);
  let failure: unknown;
  let outcome: EffectOutcome = 'ok';
  let answer: EffectResult | undefined;
  try {
    answer = (await act(actor, effect, operation.status)) ?? undefined;
    if (effect.kind === 'enter-stage' && effect.stage === 'Done') {
      await writeEvidence(shell.ports.store, { ...evidenceOf(observation), leftToUser: await leftToUser(actor) });
    }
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

/** The record of the effect that follows covers the stop too: it names the same node and has the same deadline. */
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
  /** Whether the calls that were recorded as in flight certainly have no further effect. */
  readonly clearsCalls: boolean;
}

/** A reboot that was refused is requested again, behind every gate. */
const REBOOT_MARKER_GONE: StatusPatch = {
  etcdRebooting: undefined,
  etcdRebootBootID: undefined,
  etcdRebootSince: undefined,
};

/** A refused call leaves nothing behind; one whose outcome is unknown stays noted as in flight. */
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
    // A refused repetition says nothing about the first request, which may have arrived.
    ...(refused && what.decision.mark?.etcdRebooting !== undefined ? REBOOT_MARKER_GONE : {}),
  };
  const machine = machineNameOf(effect);
  const message = `${effect.kind}${machine === undefined ? '' : ` on ${machine}`}: ${messageOf(what.failure)}`;
  const count = countFailure(shell.failures, message);
  const recheckAfterMs = Math.min(AFTER_FAILURE_MS * 2 ** (count - 1), BLOCKED_RECHECK_MS);
  const kind = count >= FAILURES_TO_BLOCK || keepsFailing(operation.status, what.decision.message) ? 'blocked' : 'wait';
  const decision: Decision =
    what.failure instanceof LeakedSecretError
      ? { kind: 'blocked', reason: 'SecretLeaked', message, recheckAfterMs }
      : { kind, reason: 'CallFailed', message, recheckAfterMs };
  const stored = await write(shell, observation, operation, { decision, patch });
  return { decision, observation, operation: stored, recheckAfterMs };
}

interface Written {
  readonly decision: Decision;
  readonly patch: StatusPatch | undefined;
  readonly stage?: OperationStage | undefined;
}

async function write(
  shell: Shell,
  observation: Observation,
  operation: TalosOperation,
  what: Written,
): Promise<TalosOperation> {
  const status = statusOf({ operation, observation, ...what });
  const change = changeOf(operation, what.decision, status);
  const isMore = change.dropHandoff === true || change.finalizers !== undefined;
  if (!isMore && !isNews(operation.status, status)) return operation;
  return shell.ports.store.updateOperation(operation, change);
}

/** The calls that may still land after a lost reply: those that change a machine. */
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
